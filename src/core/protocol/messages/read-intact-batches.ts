/** ReadIntactBatches: any replica returns batches that it has just checked, for a repair. Only Ottla has it. */
import { bool, bytes, int16, int32, int64, uuid } from "../field.js"
import { api } from "../message.js"

export const readIntactBatches = api({
  name: "ReadIntactBatches",
  key: 20_070,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    topicId: uuid(),
    partition: int32(),
    // -1: the first offset on the replica's disk
    offset: int64(),
    // the first batch may be larger
    maxBytes: int32(),
    // the batches are checked, and not returned
    checksOnly: bool(),
  },
  response: {
    // OFFSET_OUT_OF_RANGE: the replica has deleted this offset
    errorCode: int16(),
    // the offset after the intact batches
    nextOffset: int64({ default: -1 }),
    logEndOffset: int64({ default: -1 }),
    // where the replica's first known damage begins that reaches beyond `offset`; -1: there is none
    damagedOffset: int64({ default: -1 }),
    // the replica has found no intact copy for that damage
    isLost: bool(),
    batches: bytes(),
  },
})
