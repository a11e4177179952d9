/**
 * Parses the value of `sasl.jaas.config`: `MODULE FLAG name="value" ...;`.
 *
 * The name of the module is only compared, and no code is loaded. Source: Kafka's JaasConfig.
 */
import { SecuritySettingError } from "../settings.js"

export interface JaasEntry {
  /** The class name without its package, such as `ScramLoginModule`. */
  readonly module: string
  readonly options: ReadonlyMap<string, string>
}

const tokenPattern = /\s+|\/\/.*|\/\*[\s\S]*?\*\/|([=;]|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[^\s=;"']+)|(.)/g
const escapes: Readonly<Record<string, string>> = { a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" }

const isText = (token: string | undefined): token is string => token !== undefined && token !== "=" && token !== ";"

const unquoted = (token: string): string =>
  /^["']/.test(token)
    ? token
        .slice(1, -1)
        .replace(/\\(?:([0-3][0-7]{2}|[0-7]{1,2})|(.))/g, (_, octal: string | undefined, letter: string) =>
          octal === undefined ? (escapes[letter] ?? letter) : String.fromCharCode(Number.parseInt(octal, 8)),
        )
    : token

/** Errors: SecuritySettingError that names `setting`. It never quotes the text, because any part may be a password. */
export function parseJaas(text: string, setting = "sasl.jaas.config"): JaasEntry {
  const wrong = (what: string) =>
    new SecuritySettingError(`${setting}: ${what}; the format is MODULE required name="value" name="value";`)
  const tokens: string[] = []
  for (const [, token, quote] of text.matchAll(tokenPattern)) {
    if (quote !== undefined) throw wrong("a quotation mark is not closed")
    if (token !== undefined) tokens.push(token)
  }
  const [module, flag = ""] = tokens
  if (!isText(module) || !/^(required|requisite|sufficient|optional)$/i.test(flag))
    throw wrong("the value does not begin with a login module and the word required")
  const options = new Map<string, string>()
  let at = 2
  for (; at < tokens.length && tokens[at] !== ";"; at += 3) {
    const [name, equals, value] = tokens.slice(at, at + 3)
    if (!isText(name) || equals !== "=" || !isText(value)) throw wrong(`option ${options.size + 1} has no value`)
    options.set(unquoted(name), unquoted(value))
  }
  if (at >= tokens.length) throw wrong("the semicolon at the end is missing")
  if (at < tokens.length - 1) throw wrong("there is text after the semicolon")
  return { module: module.slice(module.lastIndexOf(".") + 1), options }
}

export function formatJaas({ module, options }: JaasEntry): string {
  const quoted = (text: string): string => `"${text.replace(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`
  const pairs = [...options].map(([name, value]) => `${/^[\w.]+$/.test(name) ? name : quoted(name)}=${quoted(value)}`)
  return `${module} required ${pairs.join(" ")};`
}
