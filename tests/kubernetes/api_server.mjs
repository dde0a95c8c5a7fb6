// A stand-in for the part of the Kubernetes API that helm reads in a dry run: which kinds there are, and what `lookup` asks for.

import fs from 'node:fs';
import http from 'node:http';

const KINDS = { v1: ['ConfigMap', 'Node', 'PersistentVolumeClaim', 'Pod', 'Secret', 'Service', 'ServiceAccount'], 'apps/v1': ['Deployment', 'StatefulSet'],
  'autoscaling/v2': ['HorizontalPodAutoscaler'], 'networking.k8s.io/v1': ['NetworkPolicy'], 'policy/v1': ['PodDisruptionBudget'],
  'rbac.authorization.k8s.io/v1': ['Role', 'RoleBinding', 'ClusterRole', 'ClusterRoleBinding'],
  'monitoring.coreos.com/v1': ['PrometheusRule', 'ServiceMonitor'], 'batch/v1': ['CronJob', 'Job'], 'storage.k8s.io/v1': ['StorageClass'] };
const plural = (kind) => `${kind.toLowerCase()}${kind.endsWith('s') ? 'es' : 's'}`;
const group = (groupVersion) => ({ name: groupVersion.split('/')[0], versions: [{ groupVersion, version: groupVersion.split('/')[1] }] });

function answer(docs, url) {
  const groupVersion = url.replace(/^\/apis?\//, '');
  const resources = KINDS[groupVersion]?.map((kind) => ({ kind, name: plural(kind), namespaced: !/^(Node|StorageClass|Cluster.*)$/.test(kind) }));
  if (resources) return { kind: 'APIResourceList', groupVersion, resources };
  if (url === '/api') return { kind: 'APIVersions', versions: ['v1'] };
  if (url === '/apis') return { kind: 'APIGroupList', groups: Object.keys(KINDS).slice(1).map(group) };
  const listed = [...KINDS.v1, 'Job'].find((kind) => url.endsWith(`/${plural(kind)}`));
  if (listed) return { apiVersion: listed === 'Job' ? 'batch/v1' : 'v1', kind: `${listed}List`, items: docs.filter((d) => d.kind === listed) };
  if (url === '/version') return { major: '1', minor: '34', gitVersion: 'v1.34.0' };
  return docs.find((d) => url.endsWith(`${d.metadata.namespace ? `/namespaces/${d.metadata.namespace}` : ''}/${plural(d.kind)}/${d.metadata.name}`));
}

// Serves the returned object's `docs` on loopback, and writes a kubeconfig for that.
export async function apiServer(kubeconfig) {
  const cluster = { docs: [] };
  const server = http.createServer((request, response) => {
    const found = answer(cluster.docs, request.url.split('?')[0]);
    response.writeHead(found ? 200 : 404, { 'Content-Type': 'application/json' });
    response.end(JSON.stringify(found ?? { apiVersion: 'v1', kind: 'Status', status: 'Failure', reason: 'NotFound', code: 404 }));
  });
  await new Promise((listening) => { server.listen(0, '127.0.0.1', listening); });
  fs.writeFileSync(kubeconfig, JSON.stringify({ apiVersion: 'v1', kind: 'Config', 'current-context': 'test',
    clusters: [{ name: 'test', cluster: { server: `http://127.0.0.1:${server.address().port}` } }],
    contexts: [{ name: 'test', context: { cluster: 'test' } }] }), { mode: 0o600 });
  return cluster;
}
