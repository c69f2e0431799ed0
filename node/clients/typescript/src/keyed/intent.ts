/** What a user states about paying and publishing. The client core refuses what goes beyond that. */

import type { Names } from "../support/option-names.js";

/** With neither option, a step or a new amount agrees to pay, a dispute does not, and a mere remark is refused. */
export interface ConsentOptions {
  /** Agree to pay what the records say, and accept terms that a matching row does not state. */
  readonly consent?: boolean;
  /** Change the records without agreeing to pay. What cannot be signed that way is refused as `consent-required`. */
  readonly noConsent?: boolean;
}

export interface EditOptions extends ConsentOptions {
  /** The records are meant to be public. Where private ones are in use, they are otherwise refused as `may-be-private`. */
  readonly publicOnly?: boolean;
  /** With `publicOnly`: permanently publish a new record that has the key of a private one. */
  readonly force?: boolean;
}

export const CONSENT_OPTIONS: Names<ConsentOptions> = { consent: true, noConsent: true };
export const EDIT_OPTIONS: Names<EditOptions> = { ...CONSENT_OPTIONS, publicOnly: true, force: true };

/** Returns the options about consent as the core takes them. */
export function consentOf({ consent, noConsent }: ConsentOptions): object {
  if (consent && noConsent) throw new TypeError("give either consent or noConsent");
  return { consent, no_consent: noConsent };
}

/** Refuses these options where no edit is made. An ignored `noConsent` could cost money. */
export function refuseEditOptions({ consent, noConsent, publicOnly, force }: EditOptions): void {
  if ([consent, noConsent, publicOnly, force].some(Boolean)) {
    throw new TypeError("consent, noConsent, publicOnly and force apply only to edits that are not yet signed");
  }
}
