/*
 * Shortens a batch of messages between threads. Concurrent statements and their results differ in few fields, so a row
 * (a message that is packed as an array) is sent as its differences from the previous row: their number, and then each
 * position with its value. That takes a third of the time, and repeated SQL stays one string, which is hashed once.
 */

/** Replaces each row that is as long as the previous one by its differences. No message may be a number. */
export function toDifferences(batch: readonly unknown[]): unknown[] {
  const sent: unknown[] = [];
  let previous: readonly unknown[] | undefined;
  for (const message of batch) {
    if (!Array.isArray(message)) {
      sent.push(message);
      continue;
    }
    if (message.length === previous?.length) {
      const countAt = sent.push(0) - 1;
      for (let i = 0; i < message.length; i++) {
        if (!Object.is(message[i], previous[i])) sent.push(i, message[i]);
      }
      sent[countAt] = (sent.length - countAt - 1) / 2;
    } else sent.push(message);
    previous = message;
  }
  return sent;
}

/** Returns the batch that was given to `toDifferences`. */
export function fromDifferences(sent: readonly unknown[]): unknown[] {
  const batch: unknown[] = [];
  let previous: unknown[] = [];
  for (let at = 0; at < sent.length;) {
    const item = sent[at++];
    if (typeof item === 'number') {
      previous = previous.slice();
      for (const end = at + 2 * item; at < end; at += 2) previous[Number(sent[at])] = sent[at + 1];
      batch.push(previous);
    } else {
      if (Array.isArray(item)) previous = item;
      batch.push(item);
    }
  }
  return batch;
}
