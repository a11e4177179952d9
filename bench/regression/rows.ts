/**
 * Declares the loads of the regression check: short versions of rows of `npm run bench`.
 *
 * A row needs some tenths of a CPU second in each pair, because /proc counts in steps of 10 ms. The data of both builds
 * and the file that warms the memory must fit into `diskBytesMax`.
 */

export const diskBytesMax = 5e9

export interface Row {
  /** As in `npm run bench`. The name of a flood defines its load. */
  readonly name: string
  readonly work: string
  readonly replicas: 1 | 3
  readonly recordBytes: number
  /** Bytes of records in one turn of a build. */
  readonly turnBytes: number
  /** Only for a row that reads. It reads the same records repeatedly. */
  readonly reads?: {
    readonly storedBytes: number
    /** Written to another topic afterwards. More than `ottla.hot.cache.bytes` removes the records from that cache. */
    readonly newerBytes: number
  }
}

export const rows: readonly Row[] = [
  { name: "flood/lz4/100/50", work: "lz4, 100 partitions", replicas: 1, recordBytes: 1000, turnBytes: 80e6 },
  { name: "flood/none/100/1", work: "single records, 100 partitions", replicas: 1, recordBytes: 1000, turnBytes: 6e6 },
  { name: "produce-1k", work: "produce 1 KB", replicas: 1, recordBytes: 1000, turnBytes: 200e6 },
  { name: "produce-100", work: "produce 100 B", replicas: 1, recordBytes: 100, turnBytes: 120e6 },
  {
    name: "consume-recent",
    work: "read the newest records",
    replicas: 1,
    recordBytes: 1000,
    turnBytes: 600e6,
    reads: { storedBytes: 64e6, newerBytes: 0 },
  },
  {
    name: "drain-cached",
    work: "read old records from the page cache",
    replicas: 1,
    recordBytes: 1000,
    turnBytes: 500e6,
    reads: { storedBytes: 128e6, newerBytes: 200e6 },
  },
  { name: "replicated", work: "three replicas, acks=all", replicas: 3, recordBytes: 1000, turnBytes: 70e6 },
]
