/** Answers the calls for consumer groups. */
import type { Handlers } from "../handler.js"
import type { GroupCalls } from "../shared/groups.js"

export const groupHandlers: Handlers<GroupCalls> = {}
