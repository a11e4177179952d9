/**
 * Declares an action that moves or deletes something, as two calls: its preview, and its confirmation.
 *
 * Invariant: a confirmation applies the state that the user has seen, or changes nothing and returns the new preview.
 * The server keeps nothing between the calls. Kafka's requests have no conditions, so a change in the moment between
 * the check and the request is not noticed.
 */
import * as v from "valibot"
import type { Handler, Handlers, UserClients } from "../handler.js"
import type {
  ActionInput,
  ActionName,
  ActionResult,
  Calls,
  Confirmed,
  Preview,
  PreviewName,
  PreviewOf,
} from "../shared/calls.js"
import { refused } from "./requests.js"

export interface Action<Input, Shown extends Preview, Result> {
  readonly input: v.GenericSchema<unknown, Input>
  preview(clients: UserClients, input: Input): Promise<Shown>
  /**
   * For a state with targets that change between previews, such as the end of a partition that grows. Without it, a
   * new preview must have the same state.
   */
  readonly pinned?: {
    readonly state: v.GenericSchema<unknown, Shown["state"]>
    /** Whether applying `state` still does what its preview has said. */
    holds(clients: UserClients, input: Input, state: Shown["state"]): Promise<boolean>
  }
  apply(clients: UserClients, input: Input, state: Shown["state"]): Promise<Result>
}

/** For values that were sent as JSON, with their fields in the same order. */
export const isSame = (one: unknown, other: unknown): boolean => JSON.stringify(one) === JSON.stringify(other)

async function confirm<Input, Shown extends Preview, Result>(
  { preview, pinned, apply }: Action<Input, Shown, Result>,
  clients: UserClients,
  { input, state }: { readonly input: Input; readonly state: Shown["state"] },
): Promise<Confirmed<Shown, Result>> {
  if (await pinned?.holds(clients, input, state)) return { result: await apply(clients, input, state) }
  const present = await preview(clients, input)
  if (pinned !== undefined || !isSame(present.state, state)) return { outdated: present }
  if (present.obstacle !== undefined) throw refused(409, present.obstacle)
  return { result: await apply(clients, input, present.state) }
}

export function previewed<N extends ActionName>(
  name: N,
  action: Action<ActionInput<N>, PreviewOf<N>, ActionResult<N>>,
): Handlers<Pick<Calls, N | PreviewName<N>>> {
  const input = v.strictObject({ input: action.input, state: action.pinned?.state ?? v.unknown() })
  // A preview changes nothing, but it may validate a change, which a read-only console must not send.
  const handlers: Record<string, Handler<never, unknown> | Handler<unknown, unknown>> = {
    [`${name}.preview`]: { kind: "change", input: action.input, run: action.preview },
    [name]: { kind: "change", input, run: (clients: UserClients, given: never) => confirm(action, clients, given) },
  }
  return handlers as never
}
