/** Gives the console the callers of the gateway, so that its users log in to the brokers like those of the HTTP API. */
import { RegistryClient } from "../../client/schema/registry-client.js"
import { renewed, serdeMsMax } from "../../client/schema/renewed.js"
import type { UserClients } from "../console/handler.js"
import type { ConsoleOptions, ConsoleSettings } from "../console/options.js"
import type { Password } from "../console/password.js"
import { clientOf } from "../registry/in-process.js"
import { ownAccess } from "./callers/access.js"
import { Caller } from "./callers/caller.js"
import type { Callers } from "./callers/callers.js"
import { consoleSql } from "./sql/console-sql.js"
import type { GatewayOptions } from "./gateway.js"

/** `callers` is one caller if the cluster has no security. */
export function consoleOptions(
  settings: ConsoleSettings,
  { version, access, ...options }: GatewayOptions,
  callers: Callers | Caller,
  password: Password | undefined,
): ConsoleOptions {
  const bootstrap = [options.bootstrap].flat()
  const known = new WeakMap<Caller, UserClients>()
  const clientsOf = (caller: Caller): UserClients => {
    if (!known.has(caller)) known.set(caller, userClients(caller, settings))
    return known.get(caller)!
  }
  const methods = access?.methods.map(({ mechanism }) => (mechanism === "OAUTHBEARER" ? "token" : "user"))
  return {
    ...settings,
    version,
    bootstrap: settings.bootstrap ?? bootstrap,
    own: ownAccess(access, bootstrap),
    methods: [...new Set(methods)],
    password,
    async admit(sender) {
      if (callers instanceof Caller) return { clients: clientsOf(callers), name: undefined, release: callers.hold() }
      const { caller, user, release } = await callers.hold(sender, true)
      return { clients: clientsOf(caller), name: user, release }
    },
  }
}

function userClients(caller: Caller, { registry: transport, isReadOnly }: ConsoleSettings): UserClients {
  const { services } = caller
  const { env, hasSecurity, lookup, admin, producer } = services
  const registry = renewed(env.clock, serdeMsMax, () =>
    transport === undefined ? clientOf(services.registry) : new RegistryClient(transport),
  )
  return {
    ...{ env, hasSecurity, lookup, admin, producer, isRegistryOwn: transport === undefined },
    client: services.client,
    audit: services.audit,
    sql: consoleSql(caller, isReadOnly, registry),
    get registry() {
      return registry()
    },
  }
}
