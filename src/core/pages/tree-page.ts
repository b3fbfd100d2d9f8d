/** Kinds of pages: https://www.sqlite.org/fileformat2.html#b_tree_pages */
const INDEX_INTERIOR = 2;
const TABLE_INTERIOR = 5;
const INDEX_LEAF = 10;
const TABLE_LEAF = 13;
/** Size of the database header. On page 1, the b-tree page header comes after it. */
const DATABASE_HEADER_BYTES = 100;
/** Offset of the database header's field that gives the number of reserved bytes at the end of each page. */
export const RESERVED_BYTES_AT = 20;

/** A parsed b-tree page: the numbers of the child pages and overflow pages that it refers to. */
export class TreePage {
  /** Page numbers of the children of this b-tree page; empty for a leaf. */
  readonly children: number[] = [];
  /** For each row that does not fit on this page: its first overflow page, and the number of overflow bytes. */
  readonly overflows: [first: number, bytes: number][] = [];
  /** True if the tree belongs to a table with row ids. */
  readonly isOfTable: boolean;

  private constructor(kind: number) {
    this.isOfTable = kind === TABLE_INTERIOR || kind === TABLE_LEAF;
  }

  /** Parses a b-tree page. Returns undefined if `image` is another kind of page, or is damaged. */
  static read(image: Uint8Array, number: number, usableBytes: number): TreePage | undefined {
    const view = new DataView(image.buffer, image.byteOffset, image.length);
    const header = number === 1 ? DATABASE_HEADER_BYTES : 0;
    const kind = image[header];
    const isLeaf = kind === TABLE_LEAF || kind === INDEX_LEAF;
    if (!isLeaf && kind !== TABLE_INTERIOR && kind !== INDEX_INTERIOR) return undefined;
    const cells = view.getUint16(header + 3);
    const pointers = header + (isLeaf ? 8 : 12);
    if (pointers + 2 * cells > image.length) return undefined;
    const page = new TreePage(kind);
    if (!isLeaf) page.children.push(view.getUint32(header + 8));
    for (let i = 0; i < cells; i++) {
      const cell = view.getUint16(pointers + 2 * i);
      // Only the 4 bytes of a child pointer are checked here. `#addPayload` ignores a payload that runs off the page.
      if (cell + 4 > image.length) return undefined;
      if (!isLeaf) page.children.push(view.getUint32(cell));
      if (kind !== TABLE_INTERIOR) page.#addPayload(view, isLeaf ? cell : cell + 4, usableBytes);
    }
    return page;
  }

  /** Parses a cell's payload (length, row id if any, local bytes) and records its overflow page, if it has one. */
  #addPayload(view: DataView, start: number, usable: number): void {
    // Skip short rows, the common case: their length takes one byte. Also skip a row that begins near the end of the
    // page, which a long row does only if the page is damaged.
    if (view.getUint8(start) < 128 || start + 18 > view.byteLength) return;
    const [length, id] = varint(view, start);
    const most = this.isOfTable ? usable - 35 : Math.floor(((usable - 12) * 64) / 255) - 23;
    if (length <= most) return;
    const content = this.isOfTable ? varint(view, id)[1] : id;
    const least = Math.floor(((usable - 12) * 32) / 255) - 23;
    const wanted = least + ((length - least) % (usable - 4));
    const here = wanted <= most ? wanted : least;
    if (content + here + 4 > view.byteLength) return;
    this.overflows.push([view.getUint32(content + here), length - here]);
  }
}

/** Reads a varint of 1 to 9 bytes (7 bits each, 8 in the ninth). Returns its value and end offset. */
function varint(view: DataView, start: number): [value: number, end: number] {
  let value = 0;
  for (let at = start; at < start + 8; at++) {
    const byte = view.getUint8(at);
    value = value * 128 + (byte & 127);
    if (byte < 128) return [value, at + 1];
  }
  return [value * 256 + view.getUint8(start + 8), start + 9];
}
