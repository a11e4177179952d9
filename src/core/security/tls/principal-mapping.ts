/**
 * Converts the certificate of a client to a user name with the rules of `ssl.principal.mapping.rules`.
 *
 * The patterns run in linear time (RE2), because clients choose the names.
 */
import { loadRe2js } from "../../base/re2.js"
import { SecuritySettingError } from "../settings.js"
import { DerError } from "./der.js"
import { distinguishedName } from "./distinguished-name.js"

type Pattern = InstanceType<ReturnType<typeof loadRe2js>["RE2JS"]>

/** Returns undefined if the rule does not apply. */
type Rule = (name: string) => string | undefined

const wrong = (problem: string): Error => new SecuritySettingError(`ssl.principal.mapping.rules: ${problem}`)

/** The returned function returns undefined if no rule applies. */
export function principalMapper(rules: string): (certificateDer: Buffer) => string | undefined {
  const map = nameMapper(rules)
  return (certificate) => {
    try {
      return map(distinguishedName(certificate))
    } catch (error) {
      if (error instanceof DerError) return undefined
      throw error
    }
  }
}

export function nameMapper(text: string): Rule {
  const rules: Rule[] = []
  const syntax = /(?:DEFAULT|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?))\s*(?:,|$)|([^\s,].*)/g
  for (const [, pattern, replacement = "", letters = "", rest] of text.matchAll(syntax)) {
    if (rest !== undefined)
      throw wrong(
        `${JSON.stringify(rest)} is not a rule; write DEFAULT or RULE:pattern/replacement/ with an optional L or U`,
      )
    rules.push(pattern === undefined ? (name) => name : rule(compile(pattern), replacement, letters))
  }
  return (name) => rules.reduce((user: string | undefined, apply) => user ?? apply(name), undefined)
}

function compile(pattern: string): Pattern {
  try {
    return loadRe2js().RE2JS.compile(pattern)
  } catch (error) {
    throw wrong(`${(error as Error).message}; patterns have the syntax of RE2, without lookaround and back references`)
  }
}

function rule(pattern: Pattern, replacement: string, letters: string): Rule {
  const parts = replacementParts(pattern, replacement)
  return (name) => {
    if (!pattern.matcher(name).matches()) return undefined
    // As in Kafka, each occurrence is replaced, also an empty one at the end.
    const matcher = pattern.matcher(name)
    let user = ""
    let end = 0
    while (matcher.find()) {
      user += name.slice(end, matcher.start())
      for (const part of parts) user += typeof part === "string" ? part : (matcher.group(part) ?? "")
      end = matcher.end()
    }
    user += name.slice(end)
    if (letters === "") return user
    return letters === "L" ? user.toLowerCase() : user.toUpperCase()
  }
}

/** Returns texts and numbers of groups. As in Kafka, a number that is not a group stays text. */
function replacementParts(pattern: Pattern, replacement: string): (string | number)[] {
  return [...replacement.matchAll(/\\(.)|\$\{(\w+)\}|\$(\d+)|./gs)].flatMap(
    ([text, escaped, name, digits = ""]): (string | number)[] => {
      if (name !== undefined) {
        const group: unknown = pattern.namedGroups()[name]
        if (typeof group !== "number") throw wrong(`the pattern ${pattern.pattern()} has no group ${name}`)
        return [group]
      }
      for (let length = digits.length; length > 0; length--) {
        const group = Number(digits.slice(0, length))
        if (group <= pattern.groupCount()) return [group, digits.slice(length)]
      }
      return [escaped ?? text]
    },
  )
}
