//! Generates secrets, and compares them in constant time.

use data_encoding::HEXLOWER;

/// Returns `N` random bytes from the operating system as `2 * N` hexadecimal digits.
pub fn random_hex<const N: usize>() -> std::io::Result<String> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes)?;
    Ok(HEXLOWER.encode(&bytes))
}

/// Compares `guess` with `secret`, in a time that depends only on their lengths.
#[must_use]
pub fn same_secret(secret: &[u8], guess: &[u8]) -> bool {
    let longest = secret.len().max(guess.len());
    let mut difference = secret.len() ^ guess.len();
    for at in 0..longest {
        let ours = secret.get(at).copied().unwrap_or(0);
        let theirs = guess.get(at).copied().unwrap_or(0);
        // `black_box` keeps the compiler from leaving the loop at the first difference.
        difference |= std::hint::black_box(usize::from(ours ^ theirs));
    }
    difference == 0
}

#[cfg(test)]
#[path = "secret_tests.rs"]
mod secret_tests;
