/** A reporter for Vitest that tells `test.js` how many files will run. */
export default class CountFiles {
  onTestRunStart(files) {
    console.log(`${files.length} files to run`);
  }
}
