/** ForwardHttp: gives a request of another node to the HTTP API of this one. It needs ClusterAction. */
import { Buffer } from "node:buffer"
import { Errors } from "../../../core/protocol/errors.js"
import { forwardHttp, lossNotice, unforwarded } from "../../../core/protocol/messages/forward-http.js"
import { handler } from "../services.js"

export const forwardHttpHandler = handler(forwardHttp, ({ answerHttp }, request, { connection }) => {
  if (answerHttp === undefined) return unforwarded(Errors.NOT_COORDINATOR)
  // Another thread would get a copy of the whole memory that these are views of.
  const answered = answerHttp({ ...request, head: Buffer.from(request.head), body: Buffer.from(request.body) })
  const reply = answered.finally(connection.onClosed(() => void answerHttp(lossNotice([request.id]))))
  return { accepted: true as const, reply }
})
