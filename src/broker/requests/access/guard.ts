/**
 * Puts the rule of an API (`request-rules.ts`) in front of its handler.
 *
 * An API without a rule is served only to super users, so a new handler is never open by mistake.
 */
import { Errors } from "../../../core/protocol/errors.js"
import type { Api, RequestOf } from "../../../core/protocol/message.js"
import type { ApiHandler, NodeServices, RequestContext, ResponseOrEnd } from "../services.js"
import { type Access, accessOf } from "./access.js"

/** Returns the response if the whole request is refused. */
export type RequestRule<A extends Api = Api> = (
  access: Access,
  request: RequestOf<A>,
  context: RequestContext,
) => ResponseOrEnd<A> | undefined

const withoutRule: RequestRule = (_access, _request, context) => {
  context.unsentErrors = [Errors.CLUSTER_AUTHORIZATION_FAILED]
  return "close"
}

export function guarded<S extends NodeServices>(
  handlers: readonly ApiHandler<Api, S>[],
  rules: ReadonlyMap<Api, RequestRule>,
): ApiHandler<Api, S>[] {
  return handlers.map((handler) => {
    const rule: RequestRule = rules.get(handler.api) ?? withoutRule
    return {
      ...handler,
      handle: (services, request, context) => {
        const isUnrestricted = services.authorizer.isUnrestricted(context.identity)
        const refusal = isUnrestricted ? undefined : rule(accessOf(services, context), request, context)
        return refusal ?? handler.handle(services, request, context)
      },
    }
  })
}
