/**
 * IntroduceNode: returns the id and the cluster of this controller, and its state in the quorum. An API of Ottla.
 *
 * Behaviour: nodes send it at their first start to find their cluster, and controllers before they take part in the
 *            quorum. `formation/introductions.ts` responds for a node without a cluster. Only controllers serve this
 *            API.
 */
import { introduceNode } from "../../../core/protocol/messages/introduce-node.js"
import { controllerHandler } from "../services.js"

export const introduceNodeHandler = controllerHandler(introduceNode, ({ quorum }, request, { version }) =>
  quorum.handle(introduceNode, request, version),
)
