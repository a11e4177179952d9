/** Gives a request of a node to one of its own handlers. */
import type { Env } from "../../core/env/env.js"
import type { Api } from "../../core/protocol/message.js"
import type { Identity } from "../../core/security/identity.js"
import { type Handled, isAnnounced, type RequestContext, type ResponseOrEnd } from "./services.js"

/** Runs the handler and resolves with its response. */
export function handleOwn<A extends Api>(
  env: Env,
  api: A,
  identity: Identity,
  handle: (context: RequestContext<A>) => Handled<A>,
): Promise<ResponseOrEnd<A>> {
  return new Promise((respond, fail) => {
    const handled = handle({ ...ownContext(env, api, identity), respond, fail })
    if (!isAnnounced(handled)) respond(handled)
    else if (handled.reply !== "later") respond(handled.reply)
  })
}

function ownContext(env: Env, api: Api, identity: Identity): Omit<RequestContext, "respond" | "fail"> {
  return {
    api,
    identity,
    version: api.maxVersion,
    clientId: null,
    connection: {
      state: {},
      identity,
      onClosed: () => () => {},
    },
    listenerName: "",
    frame: { bytes: Buffer.alloc(0), isReusable: false, release() {} },
    keepFrame() {},
    onSent(run) {
      run()
    },
    nowMs: env.clock.wallMs(),
    beganMs: env.clock.monotonicMs(),
  }
}
