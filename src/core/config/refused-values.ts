/**
 * Refuses values that are in the declared range of their setting, but with which Apache Kafka does not start. Source:
 * Kafka's KafkaConfig.validateValues.
 */
import { type ConfigValues, isOutranked } from "./config-layers.js"

interface Rule {
  /** Matches `name=value`. */
  readonly line: RegExp
  readonly remedy: string
  /** With a value in this setting, the line is valid. */
  readonly unless?: string
}

const rules: readonly Rule[] = [
  { line: /^log\.retention\.(ms|minutes|hours)=0$/, remedy: "it deletes records at once; -1 keeps them" },
  { line: /^connections\.max\.idle\.ms=0$/, remedy: "use a positive time, or -1 for no limit" },
  {
    line: /^(log\.roll\.ms|log\.cleaner\.dedupe\.buffer\.size)=[-0]|^log\.roll\.jitter\.ms=-/,
    remedy: "use a positive value",
  },
  {
    line: /^max\.connections\.per\.ip=0$/,
    remedy: "nobody could connect; name the allowed addresses in max.connections.per.ip.overrides",
    unless: "max.connections.per.ip.overrides",
  },
]

/** `values` are parsed, and have no defaults. Returns a sentence for each refused one. */
export const refusedValues = (values: ConfigValues): string[] =>
  [...values].flatMap(([name, value]) => {
    const rule = rules.find(({ line }) => line.test(`${name}=${value}`))
    if (rule === undefined || isOutranked(values, name) || (rule.unless && values.get(rule.unless))) return []
    return `${name}=${value} is refused, as in Apache Kafka: ${rule.remedy}`
  })
