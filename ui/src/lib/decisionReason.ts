import { capitalized } from './format';

/** Returns a decision's explanation without its leading "Created:" or "Deduplicated:", for use below a heading that says it. */
export function decisionReason(why: string): string {
  const reason = why.replace(
    /^(Created|Deduplicated|Extended|Replaced|Deferred|Rejected|Key transferred)(: |\. |\.$)/,
    '',
  );
  // Without that prefix, the text is an error message, which can start with the name of an option.
  return reason === why ? why : capitalized(reason);
}
