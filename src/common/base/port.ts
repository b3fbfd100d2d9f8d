/**
 * One end of a pair of first-in first-out queues between two threads; in the simulator and with `threads: false`
 * between two objects. Messages are plain data that structured clone can carry.
 */
export interface Port<Out, In> {
  /** Sends a message. The receiver gets the buffers in `transfer`, which must not be used here afterwards. */
  post(message: Out, transfer?: readonly ArrayBuffer[]): void;
  /** Sets the function that is called for each message, in order. It replaces an earlier one. */
  onMessage(handler: (message: In) => void): void;
  /** Delivers queued messages synchronously, so that a thread inside a long SQLite call receives urgent ones (M8). */
  drain(): void;
  close(): void;
}
