/**
 * Gives access to packages that are loaded on first use: re2js and the WebAssembly modules of the codecs.
 *
 * `required-packages.cts` loads them. Only this module may import that file, because the path must be the same in every
 * build. The packages are not part of Ottla's bundles.
 */
import packages from "./required-packages.cjs"

export { packages }
