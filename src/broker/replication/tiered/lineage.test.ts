import assert from "node:assert/strict"
import { test } from "node:test"
import { SeededRandom } from "../../../core/sim/random.js"
import { noTrailer, type RemoteSegment } from "../../storage/tiered/remote-segment.js"
import { Lineage } from "./lineage.js"

/** A log is the leader epoch of each record. */
const entriesOf = (log: readonly number[], from = 0) =>
  log.flatMap((epoch, offset) =>
    offset === from || (offset > from && epoch !== log[offset - 1]) ? [{ epoch, startOffset: offset }] : [],
  )

test("after any elections, a segment serves exactly the offsets at which it has the log's record", () => {
  for (let seed = 0; seed < 300; seed++) {
    const random = new SeededRandom(String(seed))
    const logs: number[][] = [[]]
    const copies = new Map<RemoteSegment, readonly number[]>()
    for (let epoch = 0; epoch < 8; epoch++) {
      const former = random.pick(logs)
      const log = [...former.slice(0, random.int(former.length + 1)), ...Array(random.between(1, 9)).fill(epoch)]
      logs.push(log)
      const startOffset = random.int(log.length)
      const endOffset = random.between(startOffset + 1, log.length)
      const epochs = entriesOf(log.slice(0, endOffset), startOffset)
      const segment = { segmentId: String(epoch), state: 1, leaderEpoch: epoch, ...noTrailer, hasAborted: false }
      copies.set({ ...segment, startOffset, endOffset, maxTimestamp: 0, bytes: 1, epochs }, log)
    }
    const log = random.pick(logs.slice(1))
    const history = { epochs: { entries: entriesOf(log) }, logEndOffset: log.length }
    const lineage = new Lineage(copies.keys())
    const has = (segment: RemoteSegment, offset: number) =>
      offset >= segment.startOffset && offset < segment.endOffset && copies.get(segment)![offset] === log[offset]
    for (let offset = 0; offset <= log.length; offset++) {
      const pieces = lineage.piecesAt(history, offset)
      assert.deepEqual(
        new Set(pieces.map(({ segment }) => segment)),
        new Set([...copies.keys()].filter((each) => has(each, offset))),
      )
      for (const { segment, to } of pieces) assert.ok(has(segment, to - 1) && !has(segment, to), `seed ${seed}`)
    }
  }
})
