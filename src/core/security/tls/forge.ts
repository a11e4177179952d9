/**
 * Loads RC2 and BER of `node-forge`. Other parts require modules of Node, which fails in a bundle of ES modules.
 * In version 2 these two parts require `crypto` too, so the package stays at version 1.
 */
import type whole from "node-forge"
import "node-forge/lib/asn1.js"
import "node-forge/lib/rc2.js"
// @ts-expect-error The files of the package have no types.
import parts from "node-forge/lib/forge.js"

export const forge: Pick<typeof whole, "asn1" | "rc2" | "util"> = parts
