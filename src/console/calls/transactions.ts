/** Answers the calls for transactions. */
import type { Handlers } from "../handler.js"
import type { TransactionCalls } from "../shared/transactions.js"

export const transactionHandlers: Handlers<TransactionCalls> = {}
