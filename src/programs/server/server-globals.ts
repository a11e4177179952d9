/**
 * Replaces two globals in the bundle of a server by variables. `scripts/prepare.mjs` injects this module.
 *
 * Node defines them with getters, so each use is a call that the compiler cannot remove.
 */
export const { Buffer, performance } = globalThis
