/**
 * Gives access to the WebAssembly modules of the codecs, which are loaded on first use.
 *
 * `required-packages.cts` loads them. Only this module may import that file, because the path must be the same in every
 * build. They are not part of Ottla's bundles.
 */
import packages from "./required-packages.cjs"

export { packages }
