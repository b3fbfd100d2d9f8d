/** Version of the package. It is repeated from package.json, which a bundled program does not include. */
export const VERSION = '0.9.0';
