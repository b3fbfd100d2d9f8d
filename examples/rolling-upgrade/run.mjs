// Three instances, upgraded one by one from v1 to v2 to v3 under constant load. Fails if any request fails.
import { Stage } from './runner/stage.mjs';

await Stage.play(async (stage) => {
  for (const version of ['v2', 'v3']) {
    for (const instance of stage.instances) await stage.upgrade(instance, version);
    await stage.until(`everything of ${version} is applied`, ({ pending }) => pending.length === 0);
    stage.say(`all instances are ${version}, and nothing is left to apply`);
    await stage.pause(3);
  }
});
