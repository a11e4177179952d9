/** Creates the context of a request that a node gives to one of its own handlers. */
import type { Env } from "../../core/env/env.js"
import type { Api } from "../../core/protocol/message.js"
import type { Identity } from "../../core/security/identity.js"
import type { RequestContext } from "./services.js"

export function ownContext(env: Env, api: Api, identity: Identity): RequestContext {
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
