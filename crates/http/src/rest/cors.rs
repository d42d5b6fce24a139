//! Which other pages may use the interface: none but those that `CORS_ALLOW_ORIGIN` names.

/// The list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cors {
    /// These, none when there are none.
    Origins(Vec<String>),
    /// All of them.
    Any,
}

impl Default for Cors {
    fn default() -> Cors {
        Cors::Origins(Vec::new())
    }
}

/// Every page could use a broker that needs no token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenToAll;

impl std::fmt::Display for OpenToAll {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str(
            "CORS_ALLOW_ORIGIN contains * or null, which allows any website. Set AUTH_TOKENS, or list specific origins.",
        )
    }
}

impl std::error::Error for OpenToAll {}

impl Cors {
    /// Reads `CORS_ALLOW_ORIGIN` through `lookup`: origins with commas between them, or `*`. `is_open` is a broker without
    /// tokens.
    ///
    /// # Errors
    /// See [`OpenToAll`].
    pub fn read(lookup: impl Fn(&str) -> Option<String>, is_open: bool) -> Result<Cors, OpenToAll> {
        let given = lookup("CORS_ALLOW_ORIGIN").unwrap_or_default();
        let cors = match given.trim() {
            "*" => Cors::Any,
            list => {
                let origins = list.split(',').map(|origin| origin.trim().trim_end_matches('/'));
                Cors::Origins(origins.filter(|origin| !origin.is_empty()).map(str::to_owned).collect())
            }
        };
        if is_open && cors.knows("null") { Err(OpenToAll) } else { Ok(cors) }
    }

    /// Whether a page may come in. Tokens can be removed while the broker runs; then only pages that are known by name may.
    pub(crate) fn allows(&self, origin: &str, is_open: bool) -> bool {
        // Every page can make itself `null`, in a frame.
        let is_anybody = *self == Cors::Any || origin.eq_ignore_ascii_case("null");
        self.knows(origin) && !(is_anybody && is_open)
    }

    fn knows(&self, origin: &str) -> bool {
        match self {
            Cors::Any => true,
            Cors::Origins(origins) => origins.iter().any(|known| known.eq_ignore_ascii_case(origin)),
        }
    }
}
