/**
 * Gives access to the regular expressions of RE2. The engine is loaded on first use, because most brokers never need
 * it.
 *
 * A bundle that contains this module contains the engine, 150 kB. So `Client` must not import it. Only this module may
 * import `required-re2js.cts`, because the path must be the same in every build.
 */
import { type CompiledRegex, compileBounded } from "./bounded-regex.js"
import loadRe2js from "./required-re2js.cjs"

export { loadRe2js }

/** Returns the compiled expression, or the reason why it is not valid. */
export const compileRegex = (regex: string): CompiledRegex | string => compileBounded(loadRe2js, regex)
