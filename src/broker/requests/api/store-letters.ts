/**
 * StoreLetters: appends dead letters for another broker, whose principal need not have Write on their topic.
 *
 * Behaviour: that of a Produce with acks=all from the worker that has defined the queue. Without a principal,
 *            it needs no permission on the topic.
 */
import { zeroUuid } from "../../../core/base/ids.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import { produce } from "../../../core/protocol/messages/produce.js"
import { storeLetters } from "../../../core/protocol/messages/queue-definitions.js"
import { brokerItself } from "../../../core/security/identity.js"
import { handleOwn } from "../own-context.js"
import { handler, type Services } from "../services.js"
import { produceNow } from "./produce.js"

export type Letters = RequestOf<typeof storeLetters>
export type LettersResult = ResponseInputOf<typeof storeLetters>

export const lettersTimeoutMs = 10_000

export async function appendLetters(services: Services, letters: Letters): Promise<LettersResult> {
  const { topic: name, partition: index, batch: records, principal, address } = letters
  const topicId = services.image().topics.get(name)?.topicId ?? zeroUuid
  const request = produce.request.create({
    transactionalId: null,
    acks: -1,
    timeoutMs: lettersTimeoutMs,
    topicData: [{ name, topicId, partitionData: [{ index, records }] }],
  })
  const author = principal === brokerItself.principal ? brokerItself : { principal, address }
  const { responses } = (await handleOwn(services.env, produce, author, (context) =>
    produceNow(services, request, context),
  )) as ResponseInputOf<typeof produce>
  const { errorCode, errorMessage = null } = responses[0]!.partitionResponses[0]!
  return { errorCode, errorMessage }
}

export const storeLettersHandler = handler(storeLetters, (services, request) => ({
  accepted: true,
  // The log keeps the batch for longer than the memory of the request is valid.
  reply: appendLetters(services, { ...request, batch: Buffer.from(request.batch) }),
}))
