/** Defines how the modules of this folder read Kafka's settings, and how they report wrong ones. */

/**
 * Returns the value that the user has given to a setting such as `ssl.keystore.location`, without a default. For a
 * listener, the setting with the listener's prefix has priority.
 */
export type Settings = (name: string) => string | undefined

/** The message names the setting and a remedy. It contains no secret. */
export class SecuritySettingError extends Error {
  override name = "SecuritySettingError"
}
