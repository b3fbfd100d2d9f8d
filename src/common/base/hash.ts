/** A cryptographic hash that is being computed. */
export interface Hash {
  update(bytes: Uint8Array): void;
  /** Returns the digest. The object must not be used afterwards. */
  digest(): Uint8Array;
}

/** Creates a `Hash`. Passed as a parameter, because pure modules may not import the fast hashes of `platform`. */
export type HashFactory = () => Hash;
