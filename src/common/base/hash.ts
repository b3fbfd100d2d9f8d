/** A cryptographic hash that is being computed. */
export interface Hash {
  update(bytes: Uint8Array): void;
  /** Returns the digest. The object must not be used afterwards. */
  digest(): Uint8Array;
}

/** Starts a hash. Other modules receive this function as a parameter, because the fast hashes are in `platform`. */
export type HashFactory = () => Hash;
