/**
 * One end of an ordered, two-way message channel between threads. In the simulator and with `threads: false`, both ends
 * are in one thread. Messages must be plain data that structured clone can copy.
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
