/** A cryptographic hash that is being computed. */
export interface Hash {
  update(bytes: Uint8Array): void;
  /** Returns the digest. The object must not be used afterwards. */
  digest(): Uint8Array;
}

/** Creates a `Hash`. Injected into platform-independent modules, which may not import the hashes in `platform`. */
export type HashFactory = () => Hash;
