// Where the chart's CronJob, restore Job and standby site find backups and their key, and which pods get the archive.
// An argument chooses the tests that have it in their name.
// Covers: deploy/kubernetes/chart/**

import assert from 'node:assert/strict';
import path from 'node:path';
import { component, environmentOf, kind, pod, selects, setting } from './documents.mjs';
import { chart, checked, cluster, ONLINE, refused, rendered, runTests, volume } from './helm.mjs';
import { from, releases, reusing } from './released.mjs';
import { rules } from './rules.mjs';
import { modules, read, yaml } from './sets.mjs';
import { typedErrors } from './typed.mjs';

const KEY = { keySecretName: 'my-key' };
const bucket = { url: 'https://s3.example.test:9000/backups/mail', secretName: 'my-bucket' };
const BUCKET = { ...KEY, bucket };
const both = (backup, restore) => ({ backup: { enabled: true, ...backup }, restore: { enabled: true, ...restore } });
const jobs = (set) => [component(set, 'backup'), component(set, 'restore')];
const standbySite = (own, more) => ({ backup: { enabled: true, ...BUCKET }, standbySite: { enabled: true, ...own }, image: { tag: '1.0' }, ...more });
const sitePods = (set) => [component(set, 'standby-site'), component(set, 'promote')];
const main = (doc) => pod(doc).containers[0];
const variable = (doc, name) => main(doc).env.find((e) => e.name === `PILLARBOX_${name}`)?.value;
const READERS = { verify: { enabled: true }, tools: { enabled: true } };
const claims = (set) => kind(set, 'PersistentVolumeClaim');
const upgraded = (values) => rendered(values, 'pillarbox', ...ONLINE);

// What ctl's arguments and environment lead to: the claim or URL, then SECRET/ENTRY of the key and of the credentials.
function place(doc) {
  const { args, volumeMounts } = main(doc);
  const at = (folder) => volume(doc, volumeMounts.find((m) => m.mountPath === folder).name);
  const where = args[args.findIndex((a) => ['rotate', 'verify', '--from'].includes(a)) + 1];
  const files = ['KEY', 'CREDENTIALS'].flatMap((n) => environmentOf(doc)[`PILLARBOX_BACKUP_${n}_FILE`] ?? []);
  assert.equal(Boolean(volume(doc, 'backup')), where === '/backup');
  return [where === '/backup' ? at(where).persistentVolumeClaim.claimName : where,
    ...files.map((f) => `${at(path.dirname(f)).secret.secretName}/${path.basename(f)}`)];
}

const IN_CLAIM = ['pillarbox-backup', 'my-key/key'];
const IN_BUCKET = [bucket.url, 'my-key/key', 'my-bucket/credentials'];

const CANNOT_WORK = [
  [standbySite({}, { rehearsal: { enabled: true } }), /promote --drill/],
  [{ backup: { tools: { enabled: true } } }, /backup.tools.enabled needs/],
  [both({ config: { 'backup.key_file': '/key' } }), /backup.key_file/],
  [{ lateMail: { send: { addresses: ['192.0.2.1'] } } }, /needs lateMail.send.secretName/],
  [{ archive: { bucket: { url: bucket.url } } }, /archive.bucket.secretName must be set together/],
  [{ archive: { bucket: { ...bucket, url: 's3://mail' } } }, /archive.bucket.url must have the form/],
  ...[{}, { bucket }].map((first) => [{ archive: { ...first, secondBucket: bucket } }, /must be different buckets/]),
  [standbySite({}, { backup: KEY }), /standbySite.enabled needs backup.bucket.url/],
  [standbySite({}, { backup: { bucket } }), /needs backup.keySecretName/],
  [standbySite({}, { restore: { enabled: true } }), /standbySite.enabled and restore.enabled cannot both be set/],
  ...['soon', '0s'].map((lagMax) => [standbySite({ lagMax }), /lagMax/]),
  [both({ bucket }), /backup.bucket.url needs backup.keySecretName/],
  [both({}, { bucket }), /restore.bucket.url needs backup.keySecretName/],
  [both({ ...KEY, bucket: { url: bucket.url } }), /needs backup.bucket.secretName/],
  [both({ bucket: { secretName: 'my-bucket' } }), /no effect without backup.bucket.url/],
  [both({ ...BUCKET, existingClaim: 'mine' }), /backup.existingClaim cannot both be set/],
  [both(KEY, { bucket, existingClaim: 'mine' }), /restore.existingClaim cannot both be set/],
  [both({ bucket: { endpoint: 'x' } }), /endpoint/],
  ...['s3://backups/mail', 'https://s3.example.test/', 'https://id:secret@s3.example.test/backups']
    .map((url) => [both({ ...KEY, bucket: { ...bucket, url } }), /must have the form/]),
];

await runTests({
  async 'each release\'s values give its claim and its CronJob, also by --reuse-values'() {
    const values = { backup: { enabled: true }, image: { tag: '1.0' } };
    const objects = (set) => kind(set, 'PersistentVolumeClaim', 'CronJob');
    for (const old of releases) {
      const was = objects(await from(old.released, values));
      for (const folder of [chart, old.reusing]) assert.deepEqual(objects(await from(folder, values)), was);
    }
  },

  async 'a bucket needs no claim, and no policy blocks it, also by --reuse-values'() {
    const set = checked(await rendered(both(BUCKET)));
    assert.deepEqual([jobs(set).map(place), claims(set)], [[IN_BUCKET, IN_BUCKET], []]);
    const limiting = kind(set, 'NetworkPolicy').filter((p) => p.spec.policyTypes.includes('Egress'));
    assert.ok(!limiting.some((p) => jobs(set).some((j) => selects(p.spec.podSelector.matchLabels, j))));
    assert.equal(component(set, 'backup').spec.jobTemplate.spec.podReplacementPolicy, 'Failed');
    const values = { ...both(BUCKET), image: { tag: '1.0' } };
    assert.deepEqual(jobs(await from(reusing, values)), jobs(await rendered(values)));
  },

  async 'only storage and the pods whose ctl reads the archive get its buckets, also by --reuse-values'() {
    const archive = { bucket: { url: `${bucket.url}-1`, secretName: 'packs-1' }, secondBucket: { url: `${bucket.url}-2`, secretName: 'packs-2' } };
    checked(await rendered({ ...both(BUCKET), archive }));
    const restoring = await rendered({ ...both(BUCKET), archive, tools: { enabled: true } });
    for (const [set, roles] of [[restoring, ['restore', 'tools']], [await from(reusing, standbySite({}, { archive })), ['promote']]]) {
      const storage = component(set, 'storage');
      const docs = [storage, ...roles.map((role) => component(set, role))];
      assert.deepEqual(new Set(set.entries.map((e) => e.doc).filter((d) => /packs-/.test(JSON.stringify(d)))), new Set(docs));
      for (const doc of docs) {
        const key = (name) => (doc === storage ? setting(set, doc, `archive.${name}`) : variable(doc, `ARCHIVE_${name.toUpperCase()}`));
        const secret = (file) => volume(doc, main(doc).volumeMounts.find((m) => `${m.mountPath}/credentials` === file).name).secret.secretName;
        assert.deepEqual(['', 'second_'].map((n) => ({ url: key(`${n}url`), secretName: secret(key(`${n}credentials_file`)) })), Object.values(archive));
        assert.ok(!kind(set, 'NetworkPolicy').some((p) => p.spec.policyTypes.includes('Egress') && selects(p.spec.podSelector.matchLabels, doc)));
      }
      assert.equal(main(storage).resources.requests.memory, '1600Mi');
    }
  },

  async 'no other object names the Secrets'() {
    const set = await rendered({ ...both(BUCKET), tools: { enabled: true } });
    const naming = [set.check, ...set.entries.map((e) => e.doc)].filter((d) => /my-key|my-bucket/.test(JSON.stringify(d)));
    assert.deepEqual(new Set(naming), new Set(jobs(set)));
  },

  async 'the Job can read another place than the CronJob writes'() {
    for (const [values, places] of [
      [both(KEY), [IN_CLAIM, IN_CLAIM]],
      [both(KEY, { bucket }), [IN_CLAIM, IN_BUCKET]],
      [both(BUCKET, { existingClaim: 'pillarbox-backup' }), [IN_BUCKET, IN_CLAIM]],
      [both(BUCKET, { bucket: { url: 'http://[::1]/old/', secretName: 'old' }, chain: 'C' }), [IN_BUCKET, ['http://[::1]/old/C', 'my-key/key', 'old/credentials']]],
    ]) assert.deepEqual(jobs(checked(await rendered(values))).map(place), places);
  },

  async 'a key raises the default memory limit, and no other'() {
    const limit = async (backup) => main(component(await rendered(both(backup)), 'backup')).resources.limits.memory;
    assert.deepEqual([await limit(KEY), await limit({ ...KEY, resources: { limits: { memory: '1024Mi' } } })], ['3Gi', '1024Mi']);
  },

  async 'an account is restored with a folder to assemble it in'() {
    const set = checked(await rendered(both(BUCKET, { account: 'alice@example.test', extraArgs: ['--prefix', ''] })));
    const job = component(set, 'restore');
    assert.deepEqual(main(job).args.slice(3), ['restore', '--account', 'alice@example.test', '--from', bucket.url, '--prefix', '']);
    assert.ok(volume(job, main(job).volumeMounts.find((m) => m.mountPath === '/var/tmp').name).emptyDir);
    assert.deepEqual(typedErrors(modules, set.entries.filter((e) => jobs(set).includes(e.doc))), []);
  },

  async 'a standby site follows the bucket and takes no backup, also by --reuse-values'() {
    const set = await rendered(standbySite());
    checked(set, [rules.policies, rules.draining]); // the pod for the promotion serves nothing
    const [job] = sitePods(set);
    assert.deepEqual(main(job).args.slice(3), ['restore', '--from', bucket.url, '--follow', '--nodes', '3', '--lag-max', '5min']);
    assert.deepEqual([place(job), kind(set, 'CronJob'), claims(set)], [IN_BUCKET, [], []]);
    assert.deepEqual([pod(job).restartPolicy, job.spec.backoffLimit, job.spec.activeDeadlineSeconds], ['OnFailure', 2 ** 31 - 1, undefined]);
    const policies = (doc) => kind(set, 'NetworkPolicy').filter((p) => selects(p.spec.podSelector.matchLabels, doc));
    const admitted = policies(component(set, 'storage'))[0].spec.ingress[0].from[0].podSelector.matchLabels;
    assert.ok(sitePods(set).every((d) => selects(admitted, d) && policies(d).length === 0));
    assert.deepEqual(typedErrors(modules, set.entries.filter((e) => sitePods(set).includes(e.doc))), []);
    assert.deepEqual(sitePods(await from(reusing, standbySite())), sitePods(set));
  },

  async 'a standby site is promoted from a pod that stays, and may write'() {
    const [job, promote] = sitePods(await rendered(standbySite({ readSecretName: 'reader' })));
    assert.deepEqual([job, promote].map((d) => volume(d, 'bucket').secret.secretName), ['reader', 'my-bucket']);
    assert.deepEqual([promote.kind, main(promote).env, main(promote).volumeMounts], ['Deployment', main(job).env, main(job).volumeMounts]);
  },

  async 'a standby site gets another Job for another pod, and no extra container keeps it from ending'() {
    const all = [];
    for (const values of [standbySite({}, { extraContainers: [{ name: 'agent', image: 'agent:1' }] }), standbySite(),
      standbySite({ lagMax: '1h' }), standbySite({}, { image: { tag: '1.1' } })]) all.push(component(await rendered(values), 'standby-site'));
    assert.equal(new Set(all.map((j) => j.metadata.name)).size, all.length);
    assert.deepEqual([pod(all[0]).containers.length, pod(all[0]).initContainers[0].restartPolicy], [1, 'Always']);
  },

  async 'a standby site becomes a site with backups, and not the reverse'() {
    cluster.docs = (await rendered(standbySite())).entries.map((e) => e.doc);
    const before = await upgraded(standbySite());
    cluster.docs.find((d) => d.kind === 'Job').status = { succeeded: 1 };
    const after = await upgraded(standbySite({ enabled: false }));
    assert.deepEqual([sitePods(after), place(component(after, 'backup'))], [[undefined, undefined], IN_BUCKET]);
    assert.deepEqual(component(after, 'storage').spec, component(before, 'storage').spec);
    cluster.docs = after.entries.map((e) => e.doc);
    await refused(upgraded(standbySite()), /standbySite.enabled would stop this release's backups/);
  },

  async 'a standby site that is turned off before its promotion can still be promoted, or turned on again'() {
    const before = await rendered(standbySite());
    cluster.docs = before.entries.map((e) => e.doc);
    const early = await upgraded(standbySite({ enabled: false }));
    assert.deepEqual([sitePods(early), place(component(early, 'backup'))], [sitePods(before), IN_BUCKET]);
    cluster.docs = early.entries.map((e) => e.doc);
    assert.deepEqual(kind(await upgraded(standbySite()), 'CronJob'), []);
  },

  async 'the pods that verify have the key, both buckets and further keys, also by --reuse-values'() {
    const set = await from(reusing, { ...both({ ...BUCKET, ...READERS, config: { 'backup.read_back': false } }),
      archive: { bucket: { url: `${bucket.url}-1`, secretName: 'packs' } }, storage: { config: { 'bucket.proxy_url': 'http://proxy.test:3128' } } });
    const readers = ['backup-verify', 'backup-tools'].map((role) => component(set, role));
    assert.deepEqual(place(readers[0]), IN_BUCKET);
    for (const doc of readers) {
      assert.deepEqual(['backup-key', 'bucket', 'archive'].map((v) => volume(doc, v).secret.secretName), ['my-key', 'my-bucket', 'packs']);
      assert.deepEqual([variable(doc, 'ARCHIVE_URL'), pod(doc).affinity], [`${bucket.url}-1`, undefined]);
    }
    for (const doc of [...readers, ...jobs(set)]) {
      assert.deepEqual([variable(doc, 'BACKUP_READ_BACK'), variable(doc, 'BUCKET_PROXY_URL')], ['false', 'http://proxy.test:3128']);
    }
    assert.match(set.check.spec.template.metadata.annotations['pillarbox/backup'], /backup.read_back: false/);
  },

  async 'the pods that share the claim share a machine'() {
    const set = await rendered(both(READERS));
    const roles = ['backup', 'backup-tools', 'backup-verify', 'restore'];
    for (const doc of roles.map((role) => component(set, role))) {
      const [term] = pod(doc).affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution;
      assert.deepEqual([volume(doc, 'backup').persistentVolumeClaim.claimName, term.labelSelector.matchExpressions[0].values], ['pillarbox-backup', roles]);
    }
  },

  async 'a rehearsal with production\'s values is a test copy without backups or outside addresses, and remains one'() {
    const production = { ...both({ ...BUCKET, ...READERS }), api: { ingress: { enabled: true, host: 'console.example.test' } },
      service: { type: 'LoadBalancer', single: true, loadBalancerIP: '203.0.113.25', annotations: { dns: 'public-name' } } };
    const rehearsal = { ...production, rehearsal: { enabled: true } };
    const set = await rendered(rehearsal);
    assert.deepEqual(['storage', 'restore'].map((role) => variable(component(set, role), 'CLUSTER_COPY')), ['true', 'true']);
    assert.deepEqual([kind(set, 'CronJob', 'Ingress'), component(set, 'backup-tools'), place(component(set, 'restore'))], [[], undefined, IN_BUCKET]);
    assert.doesNotMatch(JSON.stringify(kind(set, 'Service', 'StatefulSet')), /LoadBalancer|203\.0\.113|public-name/);
    assert.equal(variable(component(set, 'storage'), 'STORAGE_BACKUP_AGE_MAX'), '0');
    cluster.docs = set.entries.map((e) => e.doc);
    await upgraded({ ...rehearsal, api: {} });
    await refused(upgraded(production), /This release is a rehearsal/);
    cluster.docs = (await rendered(production)).entries.map((e) => e.doc);
    await refused(upgraded(rehearsal), /rehearsal.enabled would stop this release's backups/);
  },

  async 'late mail goes from each stopped volume to the names that the new site announces'() {
    const fresh = await rendered({ fullnameOverride: 'fresh', lateMail: { receive: { networks: ['198.51.100.0/24'] } } });
    assert.deepEqual(kind(fresh, 'Service').flatMap((s) => s.spec.selector['apps.kubernetes.io/pod-index'] ?? []), ['0', '1', '2']);
    assert.deepEqual(kind(fresh, 'NetworkPolicy').find((p) => p.metadata.name === 'fresh-late-mail').spec.ingress,
      [{ from: [{ ipBlock: { cidr: '198.51.100.0/24' } }], ports: [{ port: 'rpc' }] }]);
    const values = { lateMail: { send: { addresses: ['192.0.2.1', '192.0.2.2', '192.0.2.3'], secretName: 'theirs', fullname: 'fresh' } } };
    const old = await rendered({});
    cluster.docs = old.entries.map((e) => e.doc);
    await refused(upgraded(values), /--replicas=0/);
    component(old, 'storage').spec.replicas = 0;
    const sender = component(await upgraded(values), 'late-mail-2');
    assert.deepEqual([volume(sender, 'old').persistentVolumeClaim.claimName, volume(sender, 'cluster').secret.secretName], ['data-pillarbox-storage-2', 'theirs']);
    assert.equal(`tcp://${pod(sender).hostAliases[0].hostnames[0]}:2100`, setting(fresh, component(fresh, 'storage'), 'cluster.rpc_address'));
  },

  async 'every pod that uses a bucket can get its credentials from a cloud role'() {
    const role = yaml.parse(read('deploy/docs/operating/buckets.md').match(/^ {4}backup:\n( {6}.*\n)+/m)[0]).backup;
    role.extraEnv.push({ name: 'PILLARBOX_ARCHIVE_CREDENTIALS_FILE', value: '/role/credentials' });
    const set = await rendered({ ...both({ ...BUCKET, ...READERS, ...role }, role), archive: { bucket }, storage: role, tools: { enabled: true, ...role },
      lateMail: { send: { addresses: ['192.0.2.1'], secretName: 'theirs', ...role } } });
    for (const name of ['storage', 'backup', 'backup-verify', 'backup-tools', 'restore', 'tools', 'late-mail-0']) {
      const doc = component(set, name);
      for (const key of ['BACKUP', 'ARCHIVE']) assert.equal(variable(doc, `${key}_CREDENTIALS_FILE`), '/role/credentials', name);
      assert.ok(pod(doc).initContainers.some((c) => c.name === 'renew'), name);
    }
  },

  async 'a copy of a site that receives late mail has no outside address'() {
    const set = await rendered({ ...both(BUCKET), rehearsal: { enabled: true }, lateMail: { receive: { networks: ['198.51.100.0/24'] } } });
    assert.equal(kind(set, 'Service').filter((s) => s.spec.type === 'LoadBalancer').length, 0);
  },

  async 'values that cannot work are refused'() {
    for (const [values, why] of CANNOT_WORK) await refused(rendered(values), why);
  },

  async 'a running release changes to a bucket and keeps its claim'() {
    const live = await rendered({ backup: { enabled: true, size: '1Ti' } });
    const secret = (name, entry) => ({ apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace: 'mail' }, data: { [entry]: '' } });
    assert.equal(claims(live)[0].metadata.annotations['helm.sh/resource-policy'], 'keep');
    cluster.docs = [...live.entries.map((e) => e.doc), secret('my-key', 'key'), secret('my-bucket', 'credentials')];
    await upgraded(both(BUCKET));
    await refused(upgraded(both({ keySecretName: 'my-bucket' })), /my-bucket has no entry named key/);
    await refused(upgraded(both({ ...KEY, bucket: { ...bucket, secretName: 'my-key' } })), /my-key has no entry named credentials/);
    cluster.docs = cluster.docs.filter((d) => !claims(live).includes(d));
    await upgraded(both({ ...BUCKET, enabled: false }));
  },
});
