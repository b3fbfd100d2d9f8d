import { pad8 } from '../../../src/common/base/index.ts';
import { outlineOf } from '../../../src/common/wire/index.ts';

/** Returns a delta with another checksum, which is how one from a different replica looks. Other commands stay. */
export function wrongDelta(command: Uint8Array): Uint8Array {
  const outline = outlineOf(command);
  if (outline?.isDelta !== true) return command;
  // The checksum follows the name, the number of pages and the page numbers.
  let at = pad8(command.indexOf(0, 8) + 1);
  for (let left = outline.pageNumbers.length + 1; left > 0; at++) if (command[at] < 128) left--;
  const wrong = new Uint8Array(command);
  wrong[at] ^= 1;
  return wrong;
}
