/** Answers the calls for users, ACLs and quotas. */
import type { Handlers } from "../handler.js"
import type { SecurityCalls } from "../shared/security.js"

export const securityHandlers: Handlers<SecurityCalls> = {}
