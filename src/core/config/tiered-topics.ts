/** Checks a topic's settings of tiered storage. Source: Kafka's LogConfig.validate, with its messages. */
import { knownTexts } from "../protocol/known-texts.js"
import { type BrokerLayers, brokerConfigText, type ConfigValues, topicConfigText } from "./config-layers.js"

type Values = (name: string) => string

/** Why a topic cannot change its own settings from `previous` to `next`. Undefined if it can. */
export function tieredTopicConflict(
  layers: BrokerLayers,
  next: ConfigValues,
  previous: ConfigValues,
): string | undefined {
  const [now, before] = [valuesOf(layers, next), valuesOf(layers, previous)]
  const wasTiered = isTrue(before("remote.storage.enable"))
  if (!isTrue(now("remote.storage.enable")))
    return wasTiered && !isTrue(now("remote.log.delete.on.disable"))
      ? "It is invalid to disable remote storage without deleting remote data. If you want to keep the remote data and turn to read only, please set `remote.storage.enable=true,remote.log.copy.disable=true`. If you want to disable remote storage and delete all remote data, please set `remote.storage.enable=false,remote.log.delete.on.disable=true`."
      : undefined
  const conflict = conflictOf(now)
  if (brokerConfigText(layers, "remote.log.storage.system.enable") === "true") return conflict
  // The topic is from a time with tiered storage, or only this controller lacks the setting. It can still be changed.
  if (wasTiered) return conflict === conflictOf(before) ? undefined : conflict
  const refusal = `${knownTexts.tieringIsOff} in the broker. Topic cannot be configured with remote log storage.`
  return brokerConfigText(layers, "process.roles") === "controller"
    ? `${refusal} The controllers need remote.log.storage.system.enable=true too.`
    : refusal
}

const valuesOf =
  (layers: BrokerLayers, overrides: ConfigValues): Values =>
  (name) =>
    topicConfigText(layers, overrides, name)?.trim() ?? ""

const isTrue = (text: string): boolean => text.toLowerCase() === "true"

function conflictOf(values: Values): string | undefined {
  if (values("cleanup.policy").includes("compact"))
    return "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list."
  const limits = ["retention.bytes", "retention.ms"]
    .map((name) => ({ name, total: BigInt(values(name)), local: BigInt(values(`local.${name}`)) }))
    .filter(({ local }) => local !== -2n)
  for (const { name, total, local } of limits) {
    const invalid = `Invalid value ${local} for configuration local.${name}: Value must not be`
    if (total >= 0n && local === -1n) return `${invalid} -1 as ${name} value is set as ${total}.`
    if (total >= 0n && local > total) return `${invalid} more than ${name} property value: ${total}`
  }
  const different = limits.find(({ total, local }) => local !== total)?.name
  return different !== undefined && isTrue(values("remote.log.copy.disable"))
    ? `When \`remote.log.copy.disable\` is set to true, the \`local.${different}\` and \`${different}\` must be set to the identical value because there will be no more logs copied to the remote storage.`
    : undefined
}
