/** Converts the sections `KafkaServer` and `LISTENER.KafkaServer` of a JAAS file to `sasl.jaas.config` settings. */
import { ownValue } from "../../../core/base/own-value.js"
import { UsageError } from "../../command/errors.js"

const mechanisms: Readonly<Record<string, readonly string[]>> = {
  PlainLoginModule: ["plain"],
  ScramLoginModule: ["scram-sha-256", "scram-sha-512"],
  OAuthBearerLoginModule: ["oauthbearer"],
}

const tokenPattern = /\/\/.*|\/\*[\s\S]*?\*\/|([{};=]|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|(?:(?!\/[/*])[^\s{};="'])+)/g

/** Returns the entries of each section. An entry is a list of tokens, and the first is its class. */
function sectionsOf(text: string): Map<string, string[][]> {
  const sections = new Map<string, string[][]>()
  let entries: string[][] = []
  let tokens: string[] = []
  for (const [, token] of text.matchAll(tokenPattern)) {
    if (token === undefined) continue
    if (token === "{") {
      entries = []
      sections.set(tokens.join(""), entries)
    } else if (token === ";" || token === "}") {
      // An entry without its semicolon is kept, so that the check of the setting reports it.
      if (tokens.length > 0) entries.push(token === ";" ? [...tokens, token] : tokens)
    } else {
      tokens.push(token)
      continue
    }
    tokens = []
  }
  return sections
}

/** Replaces `${NAME}` in quoted values, as Java does. It keeps `${{NAME}}`. */
const expanded = (token: string, properties: ReadonlyMap<string, string>): string =>
  token.replace(/\$\{(?!\{)([^}]*)\}/g, (_, name: string) => {
    const value = name === "/" ? "/" : properties.get(name)
    if (!value) throw new UsageError(`KAFKA_OPTS: the JAAS file uses a property without a value: add -D${name}=VALUE`)
    return value.replace(/["'\\]/g, "\\$&")
  })

/** `listeners` are names in lower case. `properties` are Java's system properties. Errors: UsageError. */
export function jaasSettings(
  text: string,
  listeners: readonly string[],
  properties: ReadonlyMap<string, string>,
): [string, string][] {
  const sections = sectionsOf(text)
  const settings: [string, string][] = []
  for (const listener of listeners)
    for (const entry of sections.get(`${listener}.KafkaServer`) ?? sections.get("KafkaServer") ?? [])
      for (const mechanism of ownValue(mechanisms, entry[0]!.split(".").at(-1)!) ?? [])
        settings.push([
          `listener.name.${listener}.${mechanism}.sasl.jaas.config`,
          entry.map((token) => expanded(token, properties)).join(" "),
        ])
  return settings
}
