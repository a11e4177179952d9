/** ListTransactions: returns the transactional ids that this broker coordinates, with optional filters (KIP-664). */
import { compileRegex } from "../../../core/base/re2.js"
import { statusNames } from "../../coordinator/transaction/transaction.js"
import { Errors } from "../../../core/protocol/errors.js"
import { listTransactions } from "../../../core/protocol/messages/list-transactions.js"
import { accessOf } from "../access/access.js"
import { handler } from "../services.js"

export const listTransactionsHandler = handler(listTransactions, async (services, request, context) => {
  const access = accessOf(services, context)
  const { stateFilters, producerIdFilters, durationFilter, transactionalIdPattern } = request
  const isKnown = (name: string) => (statusNames as readonly string[]).includes(name)
  const unknownStateFilters = stateFilters.filter((name) => !isKnown(name))
  const states = stateFilters.filter(isKnown)
  const answer = (errorCode: number) => ({ errorCode, unknownStateFilters, transactionStates: [] })
  const pattern = transactionalIdPattern ? compileRegex(transactionalIdPattern) : undefined
  if (typeof pattern === "string") return { ...answer(Errors.INVALID_REGULAR_EXPRESSION), unknownStateFilters: [] }
  // Only unknown states: no transaction can match.
  if (states.length === 0 && stateFilters.length > 0) return answer(Errors.NONE)
  const matches = (transactionalId: string) =>
    access.allows("describe", "transactionalId", transactionalId) && (pattern?.matches(transactionalId) ?? true)
  const filter = { states, producerIds: producerIdFilters, durationMs: durationFilter, matches }
  const transactionStates = await services.transactions.list(filter)
  if (typeof transactionStates === "number") return answer(transactionStates)
  return { errorCode: Errors.NONE, unknownStateFilters, transactionStates: [...transactionStates] }
})
