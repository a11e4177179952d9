/** Answers the calls for the charts. */
import * as v from "valibot"
import type { Handlers } from "../handler.js"
import type { LoadCalls } from "../shared/load.js"

export const loadHandlers: Handlers<LoadCalls> = {
  "load.topicRates": { kind: "read", input: v.strictObject({}), run: async () => [] },
}
