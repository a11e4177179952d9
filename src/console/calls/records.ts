/** Answers the calls for records: reading, searching and producing. */
import type { Handlers } from "../handler.js"
import type { RecordCalls } from "../shared/records.js"

export const recordHandlers: Handlers<RecordCalls> = {}
