// Kubernetes' own etcd, API server, controllers and scheduler, in a network namespace without a route to the machine.
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import type { Program } from '../../support/launch/program.js';
import { Namespace } from '../../support/namespaces/namespace.ts';
import { builtImage } from './image.ts';

const KUBELET = fileURLToPath(new URL('kubelet.mjs', import.meta.url));
const SCRIPT_MS = 600_000;

const DAEMONS = [
  'etcd --data-dir etcd --unsafe-no-fsync',
  `kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address 10.77.0.1 --cert-dir certificates
    --token-auth-file users.csv --service-account-key-file accounts.key --service-account-signing-key-file accounts.key
    --service-account-issuer https://lab --service-cluster-ip-range 10.96.0.0/24
    --disable-admission-plugins TaintNodesByCondition,ServiceAccount`,
];
/** The stand-in for the kubelet sends no heartbeats, so nothing watches over the nodes. */
const CLIENTS = [
  'kube-controller-manager --kubeconfig config --leader-elect=false --secure-port 0 --controllers *,-nodelifecycle',
  'kube-scheduler --kubeconfig config --leader-elect=false --secure-port 0',
  'kubectl proxy',
];

/** Lets `kubectl exec POD -- COMMAND` work without a kubelet. */
const PRELUDE = `kubectl() {
  [[ $1 == exec ]] || { command kubectl "$@"; return; }
  nsenter --target "$(cat "$2.pid")" --net --mount --root --wd --setuid 1000 --setgid 1000 \\
    env --ignore-environment PATH=/usr/local/bin:/usr/bin "\${@:4}"
}`;

export class ControlPlane {
  readonly #namespace: Namespace;
  readonly #directory: string;

  private constructor(namespace: Namespace, directory: string) {
    this.#namespace = namespace;
    this.#directory = directory;
  }

  /** Its pods must meet the Pod Security Standard "restricted". Everything ends with `Program.killAll`. */
  static async start(directory: string): Promise<ControlPlane> {
    const { root } = builtImage();
    const namespace = await Namespace.create();
    const plane = new ControlPlane(namespace, directory);
    const token = randomUUID();
    writeFileSync(join(directory, 'users.csv'), `${token},admin,1,system:masters\n`);
    writeFileSync(join(directory, 'hosts'), '127.0.0.1 localhost\n');
    await plane.run(`ip link set lo up
      ip link add bridge0 type bridge
      ip address add 10.77.0.1/24 dev bridge0
      ip link set bridge0 up
      mount --bind hosts /etc/hosts
      openssl genrsa -out accounts.key 2048
      kubectl config set-cluster lab --server https://127.0.0.1:6443 --insecure-skip-tls-verify
      kubectl config set-credentials admin --token ${token}
      kubectl config set-context lab --cluster lab --user admin
      kubectl config use-context lab`);
    for (const command of DAEMONS) plane.start(command.split(/\s+/));
    await plane.run('until kubectl get --raw /readyz; do sleep 2; done');
    for (const command of CLIENTS) plane.start(command.split(' '));
    await plane.run('until curl --silent --fail 127.0.0.1:8001/api; do sleep 1; done');
    plane.start(['sh', '-c', `exec ${process.execPath} ${KUBELET} ${root} >kubelet.log 2>&1`]);
    await plane.run('until grep -q "nodes are ready" kubelet.log; do sleep 1; done');
    await plane.run(
      'kubectl label namespace default pod-security.kubernetes.io/enforce=restricted',
    );
    return plane;
  }

  start(command: readonly string[]): Program {
    const env = { KUBECONFIG: join(this.#directory, 'config'), KUBECACHEDIR: this.#directory };
    return this.#namespace.start(command, this.#directory, env);
  }

  async podIds(): Promise<string[]> {
    return (await this.run('kubectl get pods --output jsonpath={..metadata.uid}')).split(' ');
  }

  /** Runs a script of `bash -e` to its end, and returns its output. Throws if it fails. */
  async run(script: string): Promise<string> {
    const program = this.start(['bash', '-ec', `${PRELUDE}\n${script}`]);
    const { code } = await program.finish(SCRIPT_MS);
    if (code === 0) return program.output;
    const logs = await this.start(['sh', '-c', 'tail -n 15 *.log']).finish();
    throw new Error(
      `${script}\nended with ${code}:\n${program.output.slice(-4_000)}\n${logs.stdout}`,
    );
  }
}
