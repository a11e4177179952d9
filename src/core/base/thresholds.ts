/**
 * Defines from when operators are warned of disks, certificates, mirrors, clocks, voters and slow brokers.
 *
 * Nodes and `ottla cluster health` apply these limits. The alert rules only read the results.
 */

/** Below the 25 % that the sizing advises, and above the shares at which replicas are moved. */
export const diskFreeShareMin = 0.2

/** A move of a replica must leave this part of its target disk free. */
export const moveFreeShareMin = 0.1

/** Warnings start this long before a certificate expires: in the last fifth of its validity. */
export const certificateWarningMs = (validityMs: number): number => validityMs / 5

/** A mirrored partition may have a problem for this long, for example while its source restarts. */
export const mirrorStallMsMax = 60_000

/** Smaller differences are ignored, because the brokers' reports take some time. */
export const clockSkewMsMax = 60_000

/** With fewer voters, a quorum has no majority when one of them stops. */
export const votersMin = 3

/** A shorter wait of a commit never makes a broker slow. */
export const slowWaitMsMin = 75

/** The load of a machine lets commits wait at most this much longer for it. */
export const graceMsMax = 800

const voterSilentMsMax = 5000
const voterLagMax = 1000

/** Such a voter could not take over. `silentMs`: undefined if it has not fetched yet. */
export const isVoterLagging = ({ lag, silentMs }: { lag: number; silentMs: number | undefined }): boolean =>
  lag > voterLagMax || silentMs === undefined || silentMs > voterSilentMsMax
