import { cpSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Program } from '../../support/launch/program.js';
import { directoryForFile } from '../../support/temporary-directory.ts';
import { ControlPlane } from '../support/control-plane.ts';
import { CHECKOUT, commandsOf } from '../support/manual.ts';
import { Writer } from '../support/writer.ts';

/* Follows examples/kubernetes/README.md under writes. A directory stands in for the bucket. */

const root = directoryForFile('kubernetes');
const commands = (text: string) => commandsOf('examples/kubernetes/README.md', text);
const DEPLOY = commands('kubectl create secret').replace('s3://BUCKET', '/backups');
/** The function that the later commands of the README use. */
const HEALTHY = DEPLOY.slice(DEPLOY.indexOf('healthy() {'), DEPLOY.indexOf('until healthy'));
const shellIn = (pod: string) =>
  `kubectl exec ${pod} -- quorate shell -s ${pod}.quorate:9001 --cert /secret/cluster.crt --key /secret/cluster.key`;
let plane: ControlPlane;
let writer: Writer;

const follow = (script: string) => plane.run(`${HEALTHY}\n${script}`);
const untilReady = (count: number) =>
  `kubectl wait statefulset quorate --for jsonpath={.status.readyReplicas}=${count} --timeout 5m`;

beforeAll(async () => {
  cpSync(`${CHECKOUT}/examples/kubernetes`, root, { recursive: true });
  plane = await ControlPlane.start(root);
});

afterAll(() => Program.killAll());

test('the manifest gets its pods under Pod Security "restricted", and they form a cluster', async () => {
  expect(await plane.run(`${DEPLOY}\n${untilReady(3)}`)).toContain('3 of 3 voters are healthy');
  await plane.run(`${shellIn('quorate-0')} bulk 'CREATE TABLE item (body)'
    for i in $(seq 15); do ${shellIn('quorate-0')} bulk 'INSERT INTO item VALUES (randomblob(2000000))'; done`);
  writer = await Writer.start(plane, 'quorate');
});

test('an upgrade replaces every pod', async () => {
  const before = await plane.podIds();
  await follow(commands('for pod in'));
  expect((await plane.podIds()).filter((id) => before.includes(id))).toEqual([]);
});

test('drains of all hosts, each of which loses its disk, never take a second voter', async () => {
  await plane.run(untilReady(3));
  for (const i of [0, 1, 2]) {
    const [pod, other] = [`quorate-${i}`, `quorate-${(i + 1) % 3}`];
    const fieldOfPod = (path: string) => `$(kubectl get pod ${pod} --output jsonpath={${path}})`;
    // Only the disruption budget makes this wait for the previous member.
    const output = await follow(`node=${fieldOfPod('.spec.nodeName')}
      kubectl drain $node
      ${shellIn(other)} bulk 'INSERT INTO item VALUES (1)'
      kubectl delete pvc data-${pod} --wait=false
      kubectl delete pod ${pod}
      kubectl uncordon $node
      until [[ ${fieldOfPod('.status.phase')} == Running ]]; do sleep 1; done`);
    if (i > 0) expect(output).toContain("would violate the pod's disruption budget");
  }
  expect(await follow(`${untilReady(3)}\nhealthy`)).toContain('3 of 3 voters are healthy');
});

test('members that are added become ready, and can be removed again', async () => {
  const status = await follow(`${commands('--replicas=4')}\n${untilReady(4)}\nhealthy`);
  expect(status).toMatch(/quorate-3\.quorate:9001 .*stand-by/);
  await follow(commands('--replicas=3'));
  expect(await follow('healthy')).not.toContain('quorate-3');
});

test('replicas become ready, also in a rolling update', async () => {
  const rolledOut = 'kubectl rollout status deployment quorate-replicas --timeout 5m';
  await follow(`${commands('replicas.yaml')}
    ${rolledOut}
    kubectl rollout restart deployment quorate-replicas
    ${rolledOut}
    until [[ $(healthy | grep -c following) == 2 ]]; do sleep 5; done`);
});

test('no acknowledged write is lost, and none has failed', async () => {
  expect(await writer.newFailures()).toEqual([]);
  expect((await writer.stop()).lost).toEqual([]);
});
