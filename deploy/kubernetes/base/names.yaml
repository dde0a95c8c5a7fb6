# The label pillarbox/storage follows an overlay's namePrefix and nameSuffix. The nodes' addresses are made of it.
nameReference:
  - kind: StatefulSet
    fieldSpecs:
      - kind: StatefulSet
        path: spec/template/metadata/labels/pillarbox\/storage
      - kind: Deployment
        path: spec/template/metadata/labels/pillarbox\/storage
      - kind: Job
        path: spec/template/metadata/labels/pillarbox\/storage
      - kind: CronJob
        path: spec/jobTemplate/spec/template/metadata/labels/pillarbox\/storage
