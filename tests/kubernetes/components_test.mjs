// The kustomize components, combined as deploy/docs/KUBERNETES-KUSTOMIZE.md describes. chart_test.mjs checks that they are current.
// Covers: deploy/kubernetes/**

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { component, containers, kind, name, pod, servers, setting, workloads } from './documents.mjs';
import { built, checked, folder, frontend, has, named, printed, refused, runTests, volume } from './helm.mjs';
import { rules } from './rules.mjs';
import { baseSet, modules, read, skip, yaml } from './sets.mjs';
import { typedErrors } from './typed.mjs';

if (!has('kustomize')) skip('kustomize is not installed');

const SETTINGS = { MAIL_HOSTNAME: 'mail.example.test', MX_HOSTNAME: 'in.example.test', BACKUP_URL: 'https://store.test/b/mail',
  ARCHIVE_URL: 'https://store.test/a/mail', ARCHIVE_SECOND_URL: 'https://other.test/a/mail' };
const table = read('deploy/docs/KUBERNETES-KUSTOMIZE.md').split('| component |')[1].split('\n\n')[0];
const ORDER = table.match(/^\| `[^|]*/gm).join().match(/(?<=`)[a-z-]+(?=`)/g);
const EMPTY = ['confine', 'rbac', 'relay-certificate']; // The base includes these.
const ALL = [...ORDER, ...EMPTY];
// The pods for commands serve nothing.
const EXEMPT = [rules.policies, rules.draining];
const released = (file) => execFileSync('git', ['show', `${read('tests/data/upgrade_from').trim()}:deploy/kubernetes/base/${file}`], { cwd: folder, encoding: 'utf8' });
const main = (doc) => pod(doc).containers.at(-1);
const variable = (doc, key) => main(doc).env.find((e) => e.name === `PILLARBOX_${key}`)?.value;

// Resolves the settings as the kubelet does: a variable can refer only to earlier ones.
function resolveSettings(set, container) {
  const known = {};
  const expand = (text) => text.replace(/\$\((\w+)\)/g, (whole, key) => (key in SETTINGS ? known[key] ?? assert.fail(`${key} is undefined`) : whole));
  container.env = container.env.map((entry) => {
    const source = entry.valueFrom?.configMapKeyRef;
    if (!source) return entry.value ? { ...entry, value: expand(entry.value) } : entry;
    known[entry.name] = kind(set, 'ConfigMap').find((d) => d.metadata.name === source.name).data[source.key];
    return { name: entry.name, value: known[entry.name] };
  });
  container.args &&= container.args.map(expand);
}

async function site(components, more, exempt = []) {
  const set = await built({ resources: ['base'], components: ALL.filter((c) => components.split(' ').includes(c)).map((c) => `components/${c}`),
    configMapGenerator: [{ name: 'pillarbox-settings', literals: Object.entries(SETTINGS).map((pair) => pair.join('=')) }], ...more });
  for (const doc of workloads(set)) {
    resolveSettings(set, main(doc));
    for (const list of [pod(doc).volumes, ...containers(doc).map((c) => c.env ?? [])]) {
      assert.equal(new Set(list.map((entry) => entry.name)).size, list.length, `${name(doc)} has duplicate entries`);
    }
  }
  return checked(set, [...EXEMPT, ...exempt]);
}

await runTests({
  'the page lists every component'() {
    assert.deepEqual([...ALL].sort(), fs.readdirSync(path.join(folder, 'components')).sort());
  },

  async 'MX frontends and relays have their own keys, also under other names'() {
    const set = await site('acme api mx-acme io-uring', { namePrefix: 'x-' });
    const [mx, storage] = ['mx', 'storage'].map((role) => component(set, role));
    assert.deepEqual(pod(mx).volumes.flatMap((v) => v.secret?.secretName ?? []), ['pillarbox-mx', 'pillarbox-mx-tls']);
    assert.equal(volume(component(set, 'relay'), 'cluster').secret.secretName, 'pillarbox-relay');
    const cas = volume(storage, 'cluster').projected.sources.flatMap((s) => s.secret.items ?? []).map((i) => `/etc/pillarbox/cluster/${i.path}`);
    for (const role of ['api', 'mx', 'relay']) assert.ok(cas.includes(setting(set, storage, `cluster.${role}_ca`)));
    for (const host of [setting(set, mx, 'hostname'), frontend(set, 'public.mx'), setting(set, storage, 'cluster.mx_hosts')]) assert.equal(host, SETTINGS.MX_HOSTNAME);
    assert.deepEqual([named(set, 'Service/x-pillarbox-mx').spec.selector, frontend(set, 'smtp.listen')], [mx.spec.selector.matchLabels, '']);
    assert.equal(setting(set, mx, 'frontend.storage'), frontend(set, 'frontend.storage'));
    assert.equal(servers(set).filter((doc) => main(doc).securityContext.seccompProfile?.type === 'Localhost').length, 4);
  },

  async 'each protection of the base can be turned off'() {
    const protections = (set) => {
      const storage = component(set, 'storage');
      const needs = (secret) => !volume(storage, 'cluster').projected.sources.find((s) => s.secret.name === secret).secret.optional;
      const has = (key) => setting(set, storage, `cluster.${key}`) !== undefined;
      return {
        'no-mx': [component(set, 'mx'), named(set, 'Service/pillarbox-mx').spec.selector['app.kubernetes.io/component'] === 'mx', frontend(set, 'smtp.listen') === '',
          has('mx_ca'), needs('pillarbox-mx'), JSON.stringify(workloads(set)).includes('PUBLIC_MX')],
        'no-relay-certificate': [volume(component(set, 'relay'), 'cluster').secret.secretName === 'pillarbox-relay', has('relay_ca'), needs('pillarbox-relay')],
        'no-zones': [kind(set, 'ClusterRole')[0], kind(set, 'ClusterRoleBinding')[0], has('zone_from_node')],
        'no-pod-watch': [kind(set, 'Role')[0].rules[1], has('watch_pods')],
        'shared-machines': [pod(storage).affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution],
      };
    };
    const all = Object.keys(protections(await site('')));
    for (const off of [[], ...all.map((c) => [c]), all]) {
      for (const [which, signs] of Object.entries(protections(await site(`api ${off.join(' ')}`)))) {
        assert.deepEqual(signs.map(Boolean), signs.map(() => !off.includes(which)), `${which} with ${off}`);
      }
    }
  },

  async 'no-mx leaves the containers and their variables where overlays of the last release patch them'() {
    const old = baseSet(released);
    const set = await site('no-mx');
    for (const doc of workloads(old)) {
      const names = (d) => pod(d).containers.flatMap((c) => [c.name, ...(c.env ?? []).map((e) => e.name)]);
      assert.deepEqual(names(named(set, name(doc))).slice(0, names(doc).length), names(doc));
    }
  },

  async 'overlays of the last release build, and their copy of the configuration decides on port 25'() {
    const file = released('config/frontend.yaml');
    const patches = [{ patch: JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'pillarbox-frontend' }, data: { 'pillarbox.yaml': file } }) }];
    for (const [components, listen] of [['', '*:2525'], ['no-mx', '*:2525'], ['mx-pods', '*:2525'], ['rbac mx relay-certificate confine', '']]) {
      assert.equal(frontend(await site(components, { patches }, [rules.defaults]), 'smtp.listen'), listen, components);
    }
  },

  async 'behind a balancer, the frontends keep port 25 until the second step'() {
    const port25 = (set) => kind(set, 'Service').filter((s) => s.spec.ports.some((p) => p.targetPort === 'proxy-25')).map((s) => s.metadata.name);
    assert.deepEqual(port25(await site('mx-pods mx-balancer', { resources: ['overlays/balancer'] })), ['pillarbox-balancer', 'pillarbox-mx-balancer']);
    const after = await site('', { resources: ['overlays/balancer-mx'] }, [rules.balancers]);
    assert.deepEqual([port25(after), frontend(after, 'smtp.proxy_listen')], [['pillarbox-mx-balancer'], '']);
  },

  async 'all pods for backups use the bucket and the key, and the readers also the archive'() {
    const set = await site('backup restore backup-verify backup-tools backup-bucket archive archive-second');
    assert.deepEqual(kind(set, 'PersistentVolumeClaim'), []);
    for (const doc of ['backup', 'restore', 'backup-verify', 'backup-tools'].map((role) => component(set, role))) {
      assert.ok(main(doc).command || main(doc).args.includes(SETTINGS.BACKUP_URL), name(doc));
      assert.ok(variable(doc, 'BACKUP_KEY_FILE') && variable(doc, 'BACKUP_CREDENTIALS_FILE') && !volume(doc, 'backup') && !pod(doc).affinity, name(doc));
    }
    for (const doc of ['storage', 'restore', 'backup-verify', 'backup-tools'].map((role) => component(set, role))) {
      for (const key of ['ARCHIVE_URL', 'ARCHIVE_SECOND_URL']) assert.equal(variable(doc, key), SETTINGS[key], name(doc));
    }
    const encrypted = component(await site('backup backup-key'), 'backup');
    assert.ok(variable(encrypted, 'BACKUP_KEY_FILE') && volume(encrypted, 'backup'));
    assert.equal(kind(await site('backup'), 'PersistentVolumeClaim')[0].metadata.annotations['kustomize.toolkit.fluxcd.io/prune'], 'disabled');
  },

  async 'a standby site and a rehearsal take no backups'() {
    const standby = await site('backup backup-verify backup-bucket standby-site archive', { namePrefix: 'x-' });
    const follower = component(standby, 'standby-site');
    assert.deepEqual(main(follower).args.slice(4, 7), ['--from', SETTINGS.BACKUP_URL, '--follow']);
    assert.equal(follower.spec.template.metadata.labels['pillarbox/storage'], 'x-pillarbox-storage');
    assert.equal(variable(component(standby, 'promote'), 'ARCHIVE_URL'), SETTINGS.ARCHIVE_URL);
    const copy = await site('backup restore backup-bucket rehearsal');
    assert.deepEqual(['storage', 'restore'].map((role) => variable(component(copy, role), 'CLUSTER_COPY')), ['true', 'true']);
    assert.deepEqual([standby, copy].flatMap((set) => kind(set, 'CronJob')), []);
    assert.deepEqual(kind(copy, 'ClusterRoleBinding'), []);
  },

  async 'a component is refused after one that would have patched it'() {
    for (const list of ['backup backup-bucket restore', 'backup-key backup', 'no-mx api', 'io-uring api', 'archive standby-site']) {
      const components = list.split(' ');
      await refused(built({ resources: ['base'], components: components.map((c) => `components/${c}`) }), new RegExp(`move the component ${components.at(-1)} up`));
    }
    await built({ resources: ['base'], components: ORDER.filter((c) => !['mx', 'mx-pods', 'backup-key'].includes(c)).map((c) => `components/${c}`) });
    await built({ resources: ['overlays/balancer-mx'], components: ['acme', 'api', 'backup', 'restore'].map((c) => `components/${c}`) });
  },

  async 'the patch for cloud roles replaces the Secret of the bucket'() {
    const { patches } = yaml.parse(read('deploy/docs/KUBERNETES-KUSTOMIZE.md').split('## Cloud roles')[1].match(/(^ {4}.*\n)+/m)[0]);
    const set = await built({ resources: ['base'], components: ['backup', 'backup-verify', 'backup-bucket'].map((c) => `components/${c}`), patches });
    for (const doc of ['backup', 'backup-verify'].map((role) => component(set, role))) {
      const [sidecar] = pod(doc).initContainers;
      const inVolume = (container, file) => path.relative(container.volumeMounts.find((m) => m.name === 'bucket').mountPath, file);
      assert.deepEqual(volume(doc, 'bucket'), { name: 'bucket', emptyDir: { medium: 'Memory' } });
      assert.equal(inVolume(sidecar, sidecar.command.at(-1)), inVolume(main(doc), variable(doc, 'BACKUP_CREDENTIALS_FILE')));
      assert.ok(containers(doc).every((c) => c.volumeMounts.every((m) => volume(doc, m.name))));
    }
  },

  async 'late mail is sent from stopped nodes'() {
    const set = await site('late-mail-receive late-mail-send archive', {}, [rules.nodes, rules.services]);
    assert.deepEqual([component(set, 'storage').spec.replicas, variable(component(set, 'late-mail-2'), 'ARCHIVE_URL')], [0, SETTINGS.ARCHIVE_URL]);
  },

  'all of that has the types of the API'() {
    assert.deepEqual(typedErrors(modules, [...printed.values()]), []);
  },
});
