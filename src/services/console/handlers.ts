/** Lists the handlers of all calls that act with the rights of a user. */
import { clusterHandlers } from "./calls/cluster.js"
import { groupHandlers } from "./calls/groups.js"
import { loadHandlers } from "./calls/load.js"
import { mirrorHandlers } from "./calls/mirrors.js"
import { moveHandlers } from "./calls/moves.js"
import { queueHandlers } from "./calls/queues.js"
import { recordHandlers } from "./calls/records.js"
import { schemaHandlers } from "./calls/schemas.js"
import { securityHandlers } from "./calls/security.js"
import { tierHandlers } from "./calls/tiers.js"
import { sqlHandlers } from "./calls/sql.js"
import { topicHandlers } from "./calls/topics.js"
import { transactionHandlers } from "./calls/transactions.js"
import type { Handler, Handlers } from "./handler.js"
import type { UserCalls } from "./shared/calls.js"

export const handlers: Readonly<Record<string, Handler<unknown, unknown>>> = {
  ...clusterHandlers,
  ...groupHandlers,
  ...loadHandlers,
  ...mirrorHandlers,
  ...moveHandlers,
  ...queueHandlers,
  ...recordHandlers,
  ...schemaHandlers,
  ...securityHandlers,
  ...tierHandlers,
  ...sqlHandlers,
  ...topicHandlers,
  ...transactionHandlers,
} satisfies Handlers<UserCalls>
