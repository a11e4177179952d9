/**
 * ReadIntactBatches: returns checked batches of a replica to a broker that repairs its own. An API of Ottla.
 *
 * Behaviour: leaders and followers respond, also with records that are not committed. The batches end before damage.
 */
import { DiskError } from "../../../core/env/env.js"
import { Errors } from "../../../core/protocol/errors.js"
import { readIntactBatches } from "../../../core/protocol/messages/read-intact-batches.js"
import { topicById } from "../../metadata/image.js"
import { inMemory } from "../../replication/replica-copy.js"
import { handler } from "../services.js"

const noBatches: Buffer = Buffer.alloc(0)
const refused = (errorCode: number) => ({ errorCode, isLost: false, batches: noBatches })

export const readIntactBatchesHandler = handler(readIntactBatches, async ({ replicas, image, limits }, request) => {
  const partition = replicas.partition(topicById(image(), request.topicId)?.name ?? "", request.partition)
  if (partition?.topicId !== request.topicId) return refused(Errors.NOT_LEADER_OR_FOLLOWER)
  const { log } = partition
  if (log.offlineReason !== undefined) return refused(Errors.KAFKA_STORAGE_ERROR)
  const offset = request.offset < 0 ? log.localStartOffset : request.offset
  const nextDamage = () => log.damage.list().find(({ damage }) => damage.endOffset > offset)?.damage
  const answer = (nextOffset: number, batches = noBatches) => {
    const { offset: damagedOffset = -1, isLost = false } = nextDamage() ?? {}
    return { errorCode: Errors.NONE, nextOffset, logEndOffset: log.writtenOffset, damagedOffset, isLost, batches }
  }
  const maxOffset = Math.min(log.writtenOffset, nextDamage()?.offset ?? Number.POSITIVE_INFINITY)
  if (offset >= maxOffset) return answer(offset)
  const maxBytes = Math.max(0, Math.min(request.maxBytes, limits.fetchBytesMax))
  const read = await log.read(offset, { maxBytes, maxOffset, checksAlways: true })
  if (!read.ok) return (nextDamage()?.offset ?? maxOffset) > offset ? refused(read.error) : answer(offset)
  try {
    return answer(read.nextOffset, request.checksOnly ? noBatches : await inMemory(read.payloads, read.bytes))
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    return refused(Errors.KAFKA_STORAGE_ERROR)
  } finally {
    read.release()
  }
})
