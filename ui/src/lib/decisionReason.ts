import { capitalized } from './format';

/** Returns a decision's explanation without its leading "Created:" or "Deduplicated:", for use below a heading that says it. */
export function decisionReason(why: string): string {
  return capitalized(
    why.replace(/^(Created|Deduplicated|Extended|Replaced|Deferred|Rejected|Key transferred)(: |\. |\.$)/, ''),
  );
}
