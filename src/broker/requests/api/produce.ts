/**
 * Produce: appends record batches. Its parts are in `../produce/`.
 *
 * Behaviour: each partition succeeds or fails separately. The order of the records is decided before the connection's
 *            next request starts. The response follows when the records are safe under the topic's flush policy: on
 *            this replica (acks 1) or on all in-sync replicas (-1). acks 0 has no response; an error closes the
 *            connection, so that the producer notices it.
 * Versions: v3+ only batches with magic 2, v7+ zstd, v8+ invalid records by index (KIP-467), v10+ the new leader
 *           (KIP-951), v12+ adds partitions to the transaction (KIP-890), v13+ topic ids (KIP-516).
 */
import { produce } from "../../../core/protocol/messages/produce.js"
import type { Partition } from "../../replication/partition.js"
import type { Confirmation } from "../../replication/partition-transactions.js"
import { earlierAppends, inOrder } from "../connection-order.js"
import type { ProduceContext, ProduceRequest } from "../produce/answers.js"
import { checkOnThreads, hasLongCheck, type ThreadResults } from "../produce/record-checks.js"
import { ProduceRound } from "../produce/round.js"
import { confirmPartitions } from "../produce/transactions.js"
import { acceptedForLater, handler, type Later, respondsLater, type Services } from "../services.js"

/**
 * Appends the records in one `ProduceRound`, after these waits. The usual request has none, and gets no promise here.
 *
 * 1. Other threads check its compressed batches, and the connection's earlier requests append their records. A long
 *    check on this thread then waits for its turn.
 * 2. A partition moves to another directory. The request waits instead of being refused, so that the order stays.
 * 3. The coordinator confirms the partitions that are new in the transaction. A move may begin meanwhile, so 2 follows.
 */
export const produceHandler = handler(produce, (services, request, context) => {
  const checks = checkOnThreads(services, request, context)
  const hasLong = hasLongCheck(request)
  if (!hasLong) services.env.longWork.requestArrived()
  const isLongWork = hasLong && checks === undefined
  if (!isLongWork && checks === undefined && earlierAppends(context.connection) === undefined)
    return produceNow(services, request, context)
  const appended = inOrder(context.connection, checks?.running ?? [], () =>
    isLongWork
      ? appendAsLongWork(services, request, context)
      : appendLater(services, request, context, checks?.results),
  )
  appended.catch((error: unknown) => context.fail(error))
  return acceptedForLater
})

/** Handles a request without wait 1. If it has another wait, the connection's next request waits for its response. */
export function produceNow(services: Services, request: ProduceRequest, context: ProduceContext): Later {
  const appended = append(services, request, context, undefined)
  if (appended === undefined) return acceptedForLater
  appended.catch((error: unknown) => context.fail(error))
  return respondsLater
}

async function appendAsLongWork(services: Services, request: ProduceRequest, context: ProduceContext): Promise<void> {
  const { longWork } = services.env
  if (longWork.mustPause()) await longWork.pause()
  const appended = appendLater(services, request, context, undefined)
  // Marks the end of the step, so that the rest of the turn does not count as long work.
  longWork.mustPause()
  await appended
}

/** Like `append`, after the handler has returned. Quotas count only the time of the handler by themselves. */
function appendLater(
  services: Services,
  request: ProduceRequest,
  context: ProduceContext,
  threadResults: ThreadResults | undefined,
): Promise<void> | undefined {
  const { meter } = context
  return meter === undefined
    ? append(services, request, context, threadResults)
    : meter.during(() => append(services, request, context, threadResults))
}

/** Returns a promise if the order of the records is not decided yet. The round responds. */
function append(
  services: Services,
  request: ProduceRequest,
  context: ProduceContext,
  threadResults: ThreadResults | undefined,
): Promise<void> | undefined {
  const confirmations = request.transactionalId === null ? undefined : new Map<Partition, Confirmation>()
  const wait = nextWait(services, request, context, confirmations)
  if (wait === undefined) return new ProduceRound(services, request, context, threadResults).run()
  return appendAfter(wait, services, request, context, threadResults, confirmations)
}

/** Returns what the request must wait for now. Undefined: nothing, and the caller must append without an `await`. */
function nextWait(
  services: Services,
  request: ProduceRequest,
  context: ProduceContext,
  confirmations: Map<Partition, Confirmation> | undefined,
): Promise<void> | undefined {
  const { appendsHeld } = services.replicas
  if (appendsHeld !== undefined) return appendsHeld
  if (confirmations === undefined || confirmations.size > 0) return undefined
  return confirmPartitions(services, request, context, confirmations)
}

async function appendAfter(
  first: Promise<void>,
  services: Services,
  request: ProduceRequest,
  context: ProduceContext,
  threadResults: ThreadResults | undefined,
  confirmations: Map<Partition, Confirmation> | undefined,
): Promise<void> {
  let wait: Promise<void> | undefined = first
  while (wait !== undefined) {
    await wait
    wait = nextWait(services, request, context, confirmations)
  }
  await new ProduceRound(services, request, context, threadResults, confirmations).run()
  for (const [partition, confirmation] of confirmations ?? []) partition.transactions.endConfirmation(confirmation)
}
