/**
 * Finds broker settings that would have no effect in a test broker, and gives the reason.
 *
 * `loadServerConfig` checks names and values when a node starts.
 */
import { configEntry, withoutListener, isSupported } from "../../core/config/config-tables.js"

export type TestSettings = Readonly<Record<string, string | number | boolean>>

/** The parts that a test broker has. */
export interface BrokerUses {
  readonly brokers: number
  readonly hasHttp: boolean
  readonly hasUsers: boolean
  readonly hasFiles: boolean
}

interface Rule {
  readonly names: RegExp
  readonly reason: string
  allows?(value: string, uses: BrokerUses): boolean
}

const rules: readonly Rule[] = [
  {
    names: /^(listeners|socket\.listen\.backlog\.size)$/,
    reason: "the test broker opens its own listeners; use the option port of createBroker",
  },
  {
    names: /^(log\.dirs?)$/,
    reason: "the test broker chooses its folders; use the option storage: { directory } of createBroker",
  },
  {
    names: /^(metadata\.log\.dir|ottla\.audit\.log\.dir)$/,
    reason: "the files are in memory; add the option storage: { directory } of createBroker",
    allows: (value, { hasFiles }) => hasFiles || value === "",
  },
  {
    names: /^(node|broker)\.id$/,
    reason: "the ids are 1 to the number in the option brokers",
    allows: (value, { brokers }) => brokers === 1 && value === "1",
  },
  {
    names: /^(process\.roles|controller\.quorum\.(voters|bootstrap\.servers))$/,
    reason: "each node is a broker and a controller; the option brokers sets their number",
    allows: (value) => /^(broker,\s*controller|controller,\s*broker)$/.test(value),
  },
  { names: /^ssl\./, reason: "TLS ends at the port of the test broker; use the option tls of createBroker" },
  {
    names: /^sasl\./,
    reason: "clients do not log in; add the option users of createBroker",
    allows: (_, { hasUsers }) => hasUsers,
  },
  {
    names: /^rsm\.config\.storage\.(s3|aws)\./,
    reason: "the test broker does not use S3; set rsm.config.storage.root, whose objects it keeps in memory",
  },
  { names: /^config\.providers/, reason: "only the command ottla replaces variables; write the values themselves" },
  {
    names: /^ottla\.http\./,
    reason: "this broker has no HTTP API; use createBroker({ http: true })",
    allows: (value, { hasHttp }) => hasHttp || value === "",
  },
]

export const textsOf = (settings: TestSettings = {}): Record<string, string> =>
  Object.fromEntries(Object.entries(settings).map(([name, value]) => [name, String(value)]))

/** Returns one line for each setting without effect. */
export function ignoredSettings(settings: Readonly<Record<string, string>>, uses: BrokerUses): string[] {
  return Object.entries(settings).flatMap(([name, value]) => {
    const rule = rules.find(({ names }) => names.test(withoutListener(name) ?? name))
    if (rule !== undefined && !rule.allows?.(value, uses))
      return `settings: ${name}: it has no effect here: ${rule.reason}`
    const isKnown =
      configEntry("broker", name) !== undefined || /^(listener\.name|rsm\.config|rlmm\.config)\./.test(name)
    return isKnown && !isSupported(name) ? `settings: ${name}: it has no effect in this version; leave it out` : []
  })
}
