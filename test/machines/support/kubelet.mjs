// kubelet.mjs IMAGE_ROOT: stands in for the kubelets, the network and DNS of four hosts with local disks. It runs each
// pod from the image's files, as its user, in a network namespace with a new address, and probes it as its manifest says.
// It works in the current directory, which has the file `hosts`, and reaches the API through `kubectl proxy`.
// A directory images/NAME there makes NAME an application's image, which has those files in its working directory.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';
import { resolve } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';

const IMAGE_ROOT = process.argv[2];
const NODES = ['a', 'b', 'c', 'd'];
const HOST_LABEL = 'kubernetes.io/hostname';
/** A pod receives so little that copying the data takes several probes. */
const LINK = 'tbf rate 10mbit burst 64kb latency 400ms';
const RESTART_MS = 10_000;
const WORKING_DIRECTORY = '/app';
const NAMESPACED = 'api/v1/namespaces/default';

/** The pods that have been started, by uid. */
const pods = new Map();
let disks = 0;

const log = (...words) => console.log(new Date().toISOString(), ...words);

async function api(path, method = 'GET', body = undefined) {
  const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
  const request = { method, headers: { 'content-type': type }, body: body && JSON.stringify(body) };
  return await (await fetch(`http://127.0.0.1:8001/${path}`, request)).json();
}

async function addNodes() {
  await api('apis/storage.k8s.io/v1/storageclasses', 'POST', {
    metadata: {
      name: 'local',
      annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' },
    },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
  });
  const capacity = { cpu: '4', memory: '16Gi', pods: '50' };
  for (const name of NODES) {
    await api('api/v1/nodes', 'POST', {
      metadata: { name, labels: { [HOST_LABEL]: name } },
      status: { capacity, allocatable: capacity, conditions: [{ type: 'Ready', status: 'True' }] },
    });
    await addDisk(name);
  }
}

/** A host has one disk at a time, and so at most one member. */
async function addDisk(node) {
  const name = `volume-${++disks}`;
  const onNode = { matchExpressions: [{ key: HOST_LABEL, operator: 'In', values: [node] }] };
  await api('api/v1/persistentvolumes', 'POST', {
    metadata: { name, labels: { node } },
    spec: {
      storageClassName: 'local',
      capacity: { storage: '10Gi' },
      accessModes: ['ReadWriteOnce'],
      local: { path: resolve(name) },
      nodeAffinity: { required: { nodeSelectorTerms: [onNode] } },
    },
  });
}

async function replaceReleasedDisks() {
  for (const { metadata, status } of (await api('api/v1/persistentvolumes')).items) {
    if (status.phase !== 'Released' || metadata.deletionTimestamp !== undefined) continue;
    await api(`api/v1/persistentvolumes/${metadata.name}`, 'DELETE');
    await addDisk(metadata.labels.node);
  }
}

/** Names each running pod as the headless Service does. */
function publishNames() {
  const running = [...pods.values()].filter(({ isGone, spec }) => !isGone && spec.subdomain);
  const lines = running.map(
    ({ ip, name, spec: { subdomain } }) =>
      `${ip} ${name} ${name}.${subdomain} ${name}.${subdomain}.default.svc\n`,
  );
  fs.writeFileSync('hosts', `127.0.0.1 localhost\n${lines.join('')}`);
}

async function secret(name) {
  const { data } = await api(`${NAMESPACED}/secrets/${name}`);
  return Object.entries(data).map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]);
}

/** Replaces each $(NAME) with that variable. */
const expand = (text, env) => text.replace(/\$\((\w+)\)/g, (_, name) => env[name]);

class Pod {
  isGone = false;
  #isStopping = false;
  #process;

  constructor({ metadata, spec }) {
    this.metadata = metadata;
    this.name = metadata.name;
    this.spec = spec;
    [this.container] = spec.containers;
    this.number = pods.size + 2;
    this.ip = `10.77.0.${this.number}`;
  }

  async run() {
    publishNames();
    const [env, mounts] = [await this.#environment(), await this.#mounts()];
    while (!this.#isStopping) {
      await this.#report(false);
      const ended = once(this.#start(env, mounts), 'exit');
      const probing = new AbortController();
      this.#probe(probing.signal).catch(() => undefined);
      log(this.name, 'exited with', ...(await ended));
      probing.abort();
      // Another process of the machine may get that pid.
      fs.rmSync(`${this.name}.pid`);
      if (!this.#isStopping) await sleep(RESTART_MS);
    }
    this.isGone = true;
    publishNames();
    const now = { gracePeriodSeconds: 0, preconditions: { uid: this.metadata.uid } };
    await api(`${NAMESPACED}/pods/${this.name}`, 'DELETE', now);
  }

  async stop() {
    if (this.#isStopping) return;
    this.#isStopping = true;
    setTimeout(
      () => this.#process?.kill('SIGKILL'),
      this.spec.terminationGracePeriodSeconds * 1_000,
    );
    await once(
      spawn('chroot', [IMAGE_ROOT, ...this.container.lifecycle.preStop.exec.command]),
      'exit',
    );
    this.#process?.kill('SIGTERM');
  }

  async #environment() {
    const env = { PATH: '/usr/local/bin:/usr/sbin:/usr/bin' };
    for (const { secretRef } of this.container.envFrom ?? [])
      Object.assign(env, Object.fromEntries(await secret(secretRef.name)));
    for (const { name, value, valueFrom } of this.container.env)
      env[name] = valueFrom
        ? this.metadata[valueFrom.fieldRef.fieldPath.replace('metadata.', '')]
        : expand(value, env);
    return env;
  }

  /** Returns the directory for each path in the container. The shared /backups stands in for a bucket. */
  async #mounts() {
    const mounts = { '/backups': 'backups', '/etc/hosts': 'hosts' };
    const application = `images/${this.container.image}`;
    if (fs.existsSync(application)) mounts[WORKING_DIRECTORY] = application;
    for (const { name, mountPath } of this.container.volumeMounts) {
      const volume = this.spec.volumes.find((each) => each.name === name);
      mounts[mountPath] = await this.#directoryOf(volume);
      fs.mkdirSync(`${IMAGE_ROOT}${mountPath}`, { recursive: true });
      execFileSync('chgrp', [
        '--recursive',
        String(this.spec.securityContext.fsGroup),
        mounts[mountPath],
      ]);
      fs.chmodSync(mounts[mountPath], 0o2775);
    }
    return mounts;
  }

  async #directoryOf({ name, persistentVolumeClaim: claim, secret: source }) {
    const bound = claim && (await api(`${NAMESPACED}/persistentvolumeclaims/${claim.claimName}`));
    const directory = bound?.spec.volumeName ?? `${name}-${this.number}`;
    fs.mkdirSync(claim ? `${directory}/lost+found` : directory, { recursive: true });
    for (const [key, text] of source ? await secret(source.secretName) : []) {
      if (source.items?.some((item) => item.key === key) !== false)
        fs.writeFileSync(`${directory}/${key}`, text, { mode: source.defaultMode });
    }
    return directory;
  }

  #start(env, mounts) {
    const port = `port${this.number}`;
    const user = this.spec.securityContext.runAsUser;
    const script = `ip link add eth0 type veth peer name ${port} netns ${process.pid}
      nsenter --target ${process.pid} --net sh -ec 'ip link set ${port} master bridge0 up; tc qdisc add dev ${port} root ${LINK}'
      ip address add ${this.ip}/24 dev eth0
      ip link set eth0 up
      ip link set lo up
      ${Object.entries(mounts)
        .map(([path, source]) => `mount --bind ${source} ${IMAGE_ROOT}${path}`)
        .join('\n')}
      mount -t proc proc ${IMAGE_ROOT}/proc
      mount --rbind /dev ${IMAGE_ROOT}/dev
      exec chroot --userspec ${user}:${user} ${IMAGE_ROOT} env --chdir ${WORKING_DIRECTORY} \\
        setpriv --no-new-privs --pdeathsig KILL "$@"`;
    const { command = ['quorate'], args = [] } = this.container;
    const words = [...command, ...args].map((word) => expand(word, env));
    const output = fs.openSync(`${this.name}.log`, 'a');
    const options = { env, stdio: ['ignore', output, output] };
    this.#process = spawn(
      'unshare',
      ['--net', '--mount', 'sh', '-ec', script, 'sh', ...words],
      options,
    );
    fs.writeFileSync(`${this.name}.pid`, String(this.#process.pid));
    return this.#process;
  }

  async #probe(signal) {
    const { startupProbe, readinessProbe } = this.container;
    const pause = ({ periodSeconds }) => sleep(periodSeconds * 1_000, undefined, { signal });
    while (!(await this.#passes(startupProbe))) await pause(startupProbe);
    let [isReady, failures] = [false, 0];
    for (; ; await pause(readinessProbe)) {
      failures = (await this.#passes(readinessProbe)) ? 0 : failures + 1;
      const next = isReady ? failures < readinessProbe.failureThreshold : failures === 0;
      if (next !== isReady && !signal.aborted) await this.#report(next);
      isReady = next;
    }
  }

  #passes({ httpGet, timeoutSeconds }) {
    const port = this.container.ports.find(({ name }) => name === httpGet.port).containerPort;
    const signal = AbortSignal.timeout(timeoutSeconds * 1_000);
    return new Promise((done) => {
      const options = { rejectUnauthorized: false, agent: false, signal };
      const answered = (response) => done(response.resume().statusCode === 200);
      const { get } = httpGet.scheme === 'HTTPS' ? https : http;
      get({ host: this.ip, port, path: httpGet.path, ...options }, answered).on('error', () =>
        done(false),
      );
    });
  }

  #report(isReady) {
    log(this.name, isReady ? 'is ready' : 'is not ready');
    const lastTransitionTime = new Date().toISOString();
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime }];
    const status = { phase: 'Running', podIP: this.ip, conditions };
    return api(`${NAMESPACED}/pods/${this.name}/status`, 'PATCH', { status });
  }
}

fs.mkdirSync('backups');
fs.chownSync('backups', 1000, 1000);
fs.writeFileSync(`${IMAGE_ROOT}/etc/hosts`, '');
fs.mkdirSync(`${IMAGE_ROOT}${WORKING_DIRECTORY}`, { recursive: true });
await addNodes();
log('the nodes are ready');
for (; ; await sleep(500)) {
  await replaceReleasedDisks();
  for (const object of (await api(`${NAMESPACED}/pods`)).items) {
    const { uid, deletionTimestamp } = object.metadata;
    if (!pods.has(uid) && object.spec.nodeName !== undefined) {
      pods.set(uid, new Pod(object));
      void pods.get(uid).run();
    }
    if (deletionTimestamp !== undefined) void pods.get(uid)?.stop();
  }
}
