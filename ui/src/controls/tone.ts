/** A semantic color. The class `tone-NAME` applies it; see `styles/tokens.css`. */
export type Tone = 'accent' | 'ok' | 'warn' | 'danger' | 'dedup' | 'gray';
