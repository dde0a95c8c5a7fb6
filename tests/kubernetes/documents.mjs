// Finding things in a set of manifests (sets.mjs).

export const kind = (set, ...kinds) => set.entries.map((e) => e.doc).filter((d) => kinds.includes(d.kind));
export const name = (doc) => `${doc.kind}/${doc.metadata.name}`;
export const template = (doc) => (doc.spec.jobTemplate ?? doc).spec.template;
export const pod = (doc) => template(doc).spec;
export const containers = (doc) => [...pod(doc).initContainers ?? [], ...pod(doc).containers];
export const ours = (doc) => pod(doc).containers.filter((c) => !c.command); // those that run the image's own program
export const ports = (doc) => pod(doc).containers.flatMap((c) => c.ports ?? []);
export const workloads = (set) => kind(set, 'StatefulSet', 'Deployment', 'Job', 'CronJob');
export const lasting = (set) => kind(set, 'StatefulSet', 'Deployment');
export const servers = (set) => lasting(set).filter((doc) => ours(doc).length > 0);
export const component = (set, wanted) => workloads(set).find((d) => template(d).metadata.labels['app.kubernetes.io/component'] === wanted);
export const selects = (selector, doc) => Object.entries(selector).every(([k, v]) => template(doc).metadata.labels?.[k] === v);
export const configOf = (set, doc) => set.configs[pod(doc).volumes.find((v) => v.name === 'config')?.configMap.name];

const expanded = (text, env) => String(text).replace(/\$\((\w+)\)/g, (whole, variable) => env[variable] ?? whole);

// The environment of a server's first pod. The kubelet expands only the variables that stand before.
export function environmentOf(doc) {
  const fields = { 'metadata.name': `${doc.metadata.name}-0`, 'spec.nodeName': 'host-1' };
  for (const [label, value] of Object.entries(template(doc).metadata.labels)) fields[`metadata.labels['${label}']`] = value;
  const env = {};
  for (const e of ours(doc)[0].env ?? []) {
    if (e.valueFrom?.fieldRef) env[e.name] = fields[e.valueFrom.fieldRef.fieldPath] ?? '';
    if (e.valueFrom?.configMapKeyRef) env[e.name] = `${e.name.split('_')[0].toLowerCase()}.example.test`; // an overlay's host names
    if (!e.valueFrom) env[e.name] = expanded(e.value, env);
  }
  return env;
}

// A key of the configuration as that pod's program sees it; undefined if nothing sets it.
export function setting(set, doc, key) {
  const env = environmentOf(doc);
  const value = env[`PILLARBOX_${key.toUpperCase().replaceAll('.', '_')}`] ?? configOf(set, doc)?.[key];
  return value === undefined ? undefined : expanded(value, env);
}
