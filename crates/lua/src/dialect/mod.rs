//! Holds scripts to the grammar of Redis's Lua 5.1, of which Luau's is a superset.
//!
//! The checker refuses Luau's additions and leaves other mistakes to the compiler. It also rewrites the two constructs that both
//! languages parse but run differently: the string escapes `\x`, `\u` and `\z`, and a `for` loop over a table without `pairs`.

mod tokens;

use std::ops::Range;
use tokens::Kind;

/// Passing these as arguments lets the globals stay constant. The prefix also ensures that the chunk is not bytecode.
const PREFIX: &[u8] = b"local KEYS, ARGV, __iterator = ...; ";
/// Lua 5.1's limit on nested blocks and expressions.
const NESTING_MAX: usize = 200;

#[derive(Debug, thiserror::Error)]
#[error("user_script:{line}: {cause} near '{near}'. Redis runs Lua 5.1.")]
pub(crate) struct SyntaxError {
    line: usize,
    cause: String,
    near: String,
}

type Result<T = ()> = std::result::Result<T, SyntaxError>;

/// Returns the Luau source of a script, with the same line numbers.
pub(crate) fn to_luau(source: &[u8]) -> Result<Vec<u8>> {
    let (kind, token) = tokens::next(source, 0);
    let mut checker = Checker { source, kind, token, depth: 0, output: PREFIX.to_vec(), copied: 0 };
    checker.block()?;
    if checker.kind != Kind::End {
        return Err(checker.error("'<eof>' expected"));
    }
    checker.replace(source.len()..source.len(), b"");
    Ok(checker.output)
}

struct Checker<'a> {
    source: &'a [u8],
    kind: Kind,
    token: Range<usize>,
    depth: usize,
    output: Vec<u8>,
    /// How much of the source is in the output.
    copied: usize,
}

impl<'a> Checker<'a> {
    fn text(&self) -> &'a [u8] {
        &self.source[self.token.clone()]
    }

    fn advance(&mut self) {
        if matches!(self.text(), [b'"' | b'\'', ..]) {
            let mut bytes = self.token.clone().zip(self.text());
            while let Some((at, _)) = bytes.find(|(_, byte)| **byte == b'\\') {
                if matches!(bytes.next(), Some((_, b'x' | b'u' | b'z'))) {
                    self.replace(at..at + 1, b"");
                }
            }
        }
        (self.kind, self.token) = tokens::next(self.source, self.token.end);
    }

    fn replace(&mut self, range: Range<usize>, text: &[u8]) {
        self.output.extend_from_slice(&self.source[self.copied..range.start]);
        self.output.extend_from_slice(text);
        self.copied = range.end;
    }

    fn error(&self, cause: &str) -> SyntaxError {
        let line = self.source[..self.token.start].split(|byte| *byte == b'\n').count();
        let near = if self.kind == Kind::End { b"<eof>" } else { &self.text()[..self.token.len().min(40)] };
        SyntaxError { line, cause: cause.to_owned(), near: near.escape_ascii().to_string() }
    }

    fn accept(&mut self, text: &str) -> bool {
        let is_found = self.text() == text.as_bytes();
        if is_found {
            self.advance();
        }
        is_found
    }

    fn expect(&mut self, text: &str) -> Result {
        if self.accept(text) { Ok(()) } else { Err(self.error(&format!("'{text}' expected"))) }
    }

    fn name(&mut self) -> Result {
        if self.kind != Kind::Name {
            return Err(self.error("unexpected symbol"));
        }
        self.advance();
        Ok(())
    }

    fn list(&mut self, item: fn(&mut Self) -> Result) -> Result {
        item(self)?;
        while self.accept(",") {
            item(self)?;
        }
        Ok(())
    }

    fn nested(&mut self, check: fn(&mut Self) -> Result) -> Result {
        self.depth += 1;
        if self.depth > NESTING_MAX {
            return Err(self.error("chunk has too many syntax levels"));
        }
        check(self)?;
        self.depth -= 1;
        Ok(())
    }

    fn is_at_block_end(&self) -> bool {
        matches!(self.text(), b"" | b"end" | b"else" | b"elseif" | b"until")
    }

    fn block(&mut self) -> Result {
        while !self.is_at_block_end() {
            self.nested(Self::statement)?;
            self.accept(";");
        }
        Ok(())
    }

    fn block_between(&mut self, open: &str, close: &str) -> Result {
        self.expect(open)?;
        self.block()?;
        self.expect(close)
    }

    fn statement(&mut self) -> Result {
        let rest: fn(&mut Self) -> Result = match self.text() {
            b"do" => return self.block_between("do", "end"),
            b"repeat" => return self.block_between("repeat", "until").and_then(|()| self.expression()),
            b"while" => |this| this.expression().and_then(|()| this.block_between("do", "end")),
            b"if" => Self::branches,
            b"for" => Self::for_loop,
            b"function" => Self::named_function,
            b"local" => Self::local,
            b"return" => Self::results,
            b"break" => |_| Ok(()),
            _ => return self.call_or_assignment(),
        };
        self.advance();
        rest(self)
    }

    fn branches(&mut self) -> Result {
        loop {
            self.expression()?;
            self.expect("then")?;
            self.block()?;
            if !self.accept("elseif") {
                return if self.text() == b"else" { self.block_between("else", "end") } else { self.expect("end") };
            }
        }
    }

    fn for_loop(&mut self) -> Result {
        self.list(Self::name)?;
        let is_numeric = self.accept("=");
        if !is_numeric {
            self.expect("in")?;
        }
        // Luau compiles the usual loops to faster instructions, so they stay as they are.
        if is_numeric || matches!(self.text(), b"pairs" | b"ipairs" | b"next") {
            self.list(Self::expression)?;
        } else {
            self.replace(self.token.start..self.token.start, b" __iterator(");
            self.list(Self::expression)?;
            self.replace(self.token.start..self.token.start, b")");
        }
        self.block_between("do", "end")
    }

    fn named_function(&mut self) -> Result {
        self.name()?;
        while self.accept(".") || self.accept(":") {
            self.name()?;
        }
        self.function_body()
    }

    fn function_body(&mut self) -> Result {
        self.expect("(")?;
        if self.text() != b")" {
            self.list(|this| if this.accept("...") { Ok(()) } else { this.name() })?;
        }
        self.block_between(")", "end")
    }

    fn local(&mut self) -> Result {
        if self.accept("function") {
            return self.named_function();
        }
        self.list(Self::name)?;
        if self.accept("=") { self.list(Self::expression) } else { Ok(()) }
    }

    fn results(&mut self) -> Result {
        if self.is_at_block_end() || self.text() == b";" { Ok(()) } else { self.list(Self::expression) }
    }

    fn call_or_assignment(&mut self) -> Result {
        if self.access()? {
            return Ok(());
        }
        while self.accept(",") {
            self.access()?;
        }
        self.expect("=")?;
        self.list(Self::expression)
    }

    /// Reads a name or parentheses, and any fields, indexes and calls after it. Returns whether it ends with a call.
    fn access(&mut self) -> Result<bool> {
        if self.accept("(") { self.expression_before(")") } else { self.name() }?;
        let mut is_call = false;
        loop {
            is_call = if self.accept(".") || self.accept(":") {
                self.name().map(|()| false)
            } else if self.accept("[") {
                self.expression_before("]").map(|()| false)
            } else if self.accept("(") {
                if self.text() != b")" {
                    self.list(Self::expression)?;
                }
                self.expect(")").map(|()| true)
            } else if self.kind == Kind::String || self.text() == b"{" {
                self.operand().map(|()| true)
            } else {
                return Ok(is_call);
            }?;
        }
    }

    fn expression_before(&mut self, close: &str) -> Result {
        self.expression()?;
        self.expect(close)
    }

    fn expression(&mut self) -> Result {
        loop {
            while matches!(self.text(), b"not" | b"-" | b"#") {
                self.advance();
            }
            self.nested(Self::operand)?;
            match self.text() {
                b"+" | b"-" | b"*" | b"/" | b"%" | b"^" | b".." | b"and" | b"or" => self.advance(),
                b"==" | b"~=" | b"<" | b"<=" | b">" | b">=" => self.advance(),
                _ => return Ok(()),
            }
        }
    }

    fn operand(&mut self) -> Result {
        let is_constant = matches!(self.text(), b"nil" | b"true" | b"false" | b"...");
        if is_constant || matches!(self.kind, Kind::Number | Kind::String) {
            self.advance();
            Ok(())
        } else if self.accept("function") {
            self.function_body()
        } else if self.accept("{") {
            self.fields()
        } else {
            self.access().map(drop)
        }
    }

    fn fields(&mut self) -> Result {
        while self.text() != b"}" {
            if self.accept("[") { self.expression_before("]") } else { self.expression() }?;
            if self.accept("=") {
                self.expression()?;
            }
            if !self.accept(",") && !self.accept(";") {
                break;
            }
        }
        self.expect("}")
    }
}
