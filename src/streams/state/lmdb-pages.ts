/**
 * Checks the trees in a file of lmdb, whose pages have no checksums. A damaged page header would hide entries.
 *
 * It reads the file once from its start, because that is much faster than following the trees on a cloud disk.
 */
import type { File } from "../../core/env/env.js"
import { newerDescription, pageBytesAt } from "./lmdb-size.js"

/** Of `MDB_db` in the description: the tree of free pages and the tree of entries. */
const treesAt: readonly number[] = [24, 72]
/** Positions in `MDB_db`, in `MDB_page` and in `MDB_node`. */
const [depthAt, entriesAt, rootAt] = [6, 32, 40]
const [pageFlagsAt, pointerBytesAt, firstNodeAt, pageHeaderBytes] = [18, 20, 22, 24]
const [nodeFlagsAt, keyBytesAt, keyAt] = [4, 6, 8]
/** The high byte of a page's flags has only marks of the transaction that has written it. */
const [branchFlags, leafFlags, largeValueFlags] = [1, 2, 1]
/** `MDB_ovpage`, which stands for a large value. */
const referenceBytes = 24
const readBytes = 1 << 20

/** What the pages say about themselves. Free pages are among them, and may have any content. */
class Pages {
  /** By page: the number of entries. 0: it is no intact leaf. */
  readonly leaves: Uint16Array
  readonly branches = new Map<number, number[]>()
  /** By position in a page: the last page that has a node there. */
  readonly #nodes: Float64Array

  constructor(
    private readonly pageBytes: number,
    private readonly fileBytes: number,
  ) {
    this.leaves = new Uint16Array(Math.floor(fileBytes / pageBytes))
    this.#nodes = new Float64Array(pageBytes)
  }

  /** The nodes of an intact page fill it from its first node to its end. */
  add(number: number, page: DataView): void {
    const { pageBytes } = this
    const flags = page.getUint8(pageFlagsAt)
    if ((flags !== branchFlags && flags !== leafFlags) || Number(page.getBigUint64(0, true)) !== number) return
    const pointerBytes = page.getUint16(pointerBytesAt, true)
    const firstNode = pageHeaderBytes + page.getUint16(firstNodeAt, true)
    if (pointerBytes % 2 !== 0 || pageHeaderBytes + pointerBytes > firstNode || firstNode > pageBytes) return
    const children: number[] = []
    let unusedBytes = pageBytes - firstNode
    for (let at = 0; at < pointerBytes; at += 2) {
      const node = pageHeaderBytes + page.getUint16(pageHeaderBytes + at, true)
      if (node < firstNode || node + keyAt > pageBytes || this.#nodes[node] === number) return
      this.#nodes[node] = number
      const [low, high] = [page.getUint32(node, true), page.getUint16(node + nodeFlagsAt, true)]
      const valueAt = node + keyAt + page.getUint16(node + keyBytesAt, true)
      const end = valueAt + (flags === branchFlags ? 0 : high === largeValueFlags ? referenceBytes : low)
      if (end > pageBytes) return
      unusedBytes -= (end - node + 1) & ~1
      if (flags === branchFlags) children.push(low + high * 2 ** 32)
      else if (high !== 0 && (high !== largeValueFlags || !this.#hasValue(page.getBigUint64(valueAt, true), low)))
        return
    }
    if (unusedBytes !== 0) return
    if (flags === branchFlags) this.branches.set(number, children)
    else this.leaves[number] = pointerBytes / 2
  }

  #hasValue(firstPage: bigint, bytes: number): boolean {
    return Number(firstPage) * this.pageBytes + pageHeaderBytes + bytes <= this.fileBytes
  }

  /** The number of entries below a page. NaN: a page is damaged, missing, or was counted before. */
  count(number: number, depth: number): number {
    if (depth === 1) {
      const entries = this.leaves[number] || Number.NaN
      this.leaves[number] = 0
      return entries
    }
    const children = this.branches.get(number)
    this.branches.delete(number)
    return children?.reduce((sum, child) => sum + this.count(child, depth - 1), 0) ?? Number.NaN
  }
}

/** Free pages at the end may be missing. Undefined: it is from another kind of machine. Errors: as `neededBytes`. */
export async function hasIntactPages(file: File): Promise<boolean | undefined> {
  const description = await newerDescription(file)
  if (description === undefined) return undefined
  const pageBytes = description.readUInt32LE(pageBytesAt)
  const pages = new Pages(pageBytes, await file.size())
  const buffer = Buffer.alloc(readBytes)
  for (let number = 0; number < pages.leaves.length;) {
    const length = Math.min(readBytes, (pages.leaves.length - number) * pageBytes)
    await file.read(buffer, 0, length, number * pageBytes)
    for (let at = 0; at < length; at += pageBytes)
      pages.add(number++, new DataView(buffer.buffer, buffer.byteOffset + at, pageBytes))
  }
  return (
    pages.leaves.length >= 2 &&
    treesAt.every((at) => {
      const root = Number(description.readBigInt64LE(at + rootAt))
      const entries = root === -1 ? 0 : pages.count(root, description.readUInt16LE(at + depthAt))
      return entries === Number(description.readBigUInt64LE(at + entriesAt))
    })
  )
}
