/** The file `<offset>.snapshot` of a partition, which contains the state of its producers at this offset. */
import { array, int16, int32, int64, uint32 } from "../field.js"
import { message } from "../message.js"

/** The state of a partition's producers in the file `<offset>.snapshot`, after an int16 version. */
export const producerSnapshot = message({
  name: "ProducerSnapshot",
  versions: "1",
  flexible: "none",
  fields: {
    // CRC-32C of the bytes after it
    crc: uint32(),
    producerEntries: array({
      producerId: int64(),
      epoch: int16(),
      lastSequence: int32(),
      lastOffset: int64(),
      offsetDelta: int32(),
      timestamp: int64(),
      coordinatorEpoch: int32(),
      currentTxnFirstOffset: int64(),
    }),
  },
})
