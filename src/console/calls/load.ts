/** Answers the calls for the charts. */
import type { Handlers } from "../handler.js"
import type { LoadCalls } from "../shared/load.js"

export const loadHandlers: Handlers<LoadCalls> = {}
