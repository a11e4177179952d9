/**
 * Lets the password of the console guard all other paths of its port, where programs send it as Basic credentials.
 *
 * It gives the rights of a caller without a login, as in the console. The credentials of users go to the brokers.
 */
import { Buffer } from "node:buffer"
import type { Admission, Gate, Sender } from "../../../core/http/gate.js"
import { challenges, Problem } from "../../../core/http/problem.js"
import type { Password } from "../../console/password.js"
import { Caller } from "./caller.js"
import type { Callers } from "./callers.js"
import { readOnlyView } from "./read-only.js"

export interface PasswordGateOptions {
  readonly password: Password
  readonly isReadOnly: boolean
  /** One caller if the cluster has no security. */
  readonly callers: Callers | Caller
  /** The brokers accept credentials. Then the password comes with an empty user name, and otherwise with any. */
  readonly hasUsers: boolean
}

export class PasswordGate implements Gate {
  readonly guardsAllPaths = true

  constructor(private readonly options: PasswordGateOptions) {}

  async admit(sender: Sender): Promise<Admission> {
    const { password, isReadOnly, callers, hasUsers } = this.options
    const basic = /^Basic +(\S+)$/i.exec(sender.authorization ?? "")?.[1] ?? ""
    const [, user, given] = /^([^:]*):(.*)$/s.exec(Buffer.from(basic, "base64").toString()) ?? []
    if (hasUsers && sender.authorization !== undefined && user !== "") return (callers as Callers).admit(sender)
    // The node that has passed a request on has checked it. During a change, that node has another password or none.
    if (sender.isForwarded !== true) {
      if (given === undefined) throw unauthenticated("the request has no password")
      if (!(await password.matches(given, sender))) throw unauthenticated("the password is wrong")
    }
    const { caller, release } =
      callers instanceof Caller
        ? { caller: callers, release: callers.hold() }
        : await callers.hold({ ...sender, authorization: undefined }, true)
    const { registry, occupancy } = caller.services
    const view =
      isReadOnly && sender.isForwarded !== true ? readOnlyView(caller) : { routes: caller.routes, mount: registry }
    return { ...view, occupancy, release }
  }
}

const unauthenticated = (detail: string): Problem =>
  new Problem({
    status: 401,
    slug: "not-authenticated",
    title: "The caller is not authenticated",
    field: "header Authorization",
    detail,
    remedy: "send the password of the console (curl --user :PASSWORD)",
    kafka: "SASL_AUTHENTICATION_FAILED",
    challenges: [challenges.Basic],
  })
