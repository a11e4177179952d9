/** Loads native and optional packages in a way that bundlers do not follow. */
import { createRequire } from "node:module"

/** Turbopack and webpack recognize a direct call of `createRequire`, and fail at native or missing packages. */
export const unbundledRequire = (): NodeJS.Require =>
  // In a CommonJS bundle, `import.meta` is empty.
  Reflect.apply(createRequire, undefined, [import.meta.url ?? __filename])
