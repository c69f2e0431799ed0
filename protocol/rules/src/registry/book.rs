//! The entry of a book, which holds balances.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{DefinitionError, Policy, PolicyError, Registry, Role, SignerRole};
use crate::day::Day;
use minidlt_core::{
    decimal::Decimal,
    types::{Name, RulesVersion},
};

/// Limit: most books of a network.
pub const MAX_BOOKS: usize = 256;
/// Limit: most `decimals` of a book.
pub const MAX_BOOK_DECIMALS: u32 = 18;
/// Limit: most digits of an amount in a book, including all its `decimals`.
pub const MAX_BOOK_DIGITS: u32 = 32;

/// A book: the balances of accounts, for each asset.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Book {
    /// Most digits after the point. Never changes.
    pub decimals: u32,
    /// Who must sign to issue an amount. Optional with `assets`, and with an `authority`, which
    /// then signs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issue: Option<Policy>,
    /// The role that signs for a payer. Never changes.
    #[serde(default = "Book::default_spend")]
    pub spend: Role,
    /// The type whose records are its assets. If left out, any text is one. Never changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assets: Option<Name>,
    /// Makes it private: this organisation sees all of it and decides its moves, and each party
    /// sees its own accounts. Never changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keeper: Option<Name>,
    #[serde(default)]
    pub revision: u64,
    /// Who signs for credit limits, freezes, forced moves and closings. Only a new book can get
    /// one. From version 5 of the rules on.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "Policy")]
    pub authority: Option<Policy>,
    /// Whether its moves can have value dates. Never changes. From version 5 of the rules on.
    #[serde(
        default,
        skip_serializing_if = "std::ops::Not::not",
        deserialize_with = "crate::optional::true_if_signed"
    )]
    pub dated: bool,
    /// The last day that its authority has closed. The ledger sets it.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "Day")]
    pub closed_through: Option<Day>,
    /// What its amounts count, such as `t`, for display. It can be added, and then never changes.
    /// From version 6 of the rules on.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "String")]
    pub unit: Option<String>,
}

impl Book {
    /// A public book that has nothing but its decimals.
    pub fn new(decimals: u32) -> Self {
        Self {
            decimals,
            issue: None,
            spend: Self::default_spend(),
            assets: None,
            keeper: None,
            revision: 0,
            authority: None,
            dated: false,
            closed_through: None,
            unit: None,
        }
    }

    pub(crate) fn default_spend() -> Role {
        Role::Submitter
    }

    /// Whether it can hold this amount. The limit leaves room to add up all moves of a block.
    pub fn holds(&self, amount: Decimal) -> bool {
        amount.to_units(self.decimals).is_some_and(|units| units < 10_i128.pow(MAX_BOOK_DIGITS))
    }

    /// Who must sign to issue under these rules. Nodes sign for anybody, so where a book of rules 4
    /// lets them issue, their admins take their place.
    pub fn issuer(&self, rules: RulesVersion) -> Option<Policy> {
        let issue = self.issue.as_ref()?;
        let is_of_node = |leaf: &Policy| matches!(leaf.role(), Some(SignerRole::Node(_)));
        if !rules.restricts_issuers() || !issue.is_met_by_leaves(&is_of_node) {
            return Some(issue.clone());
        }
        let role = Role::Admin.into();
        Some(issue.map_leaves(&|leaf| match leaf {
            Policy::Leaf { organisation, .. } if is_of_node(leaf) => {
                Policy::Leaf { organisation: organisation.clone(), role }
            }
            Policy::Majority { .. } if is_of_node(leaf) => Policy::Majority { majority: role },
            other => other.clone(),
        }))
    }

    fn permanent(&self) -> (u32, Role, Option<&Name>, Option<&Name>) {
        (self.decimals, self.spend, self.assets.as_ref(), self.keeper.as_ref())
    }

    /// Checks it as the book `name`.
    pub fn check_definition(
        &self,
        name: &Name,
        registry: &Registry,
    ) -> Result<(), DefinitionError> {
        let before = registry.books.get(name).unwrap_or(self);
        let asset_type =
            self.assets.as_ref().and_then(|assets| registry.record_types.get_key_value(assets));
        let gets_issuer =
            registry.rules.restricts_issuers() && before.issue.is_none() && self.issue.is_some();
        let needs_issuer =
            (self.assets.is_none() && self.authority.is_none()) || before.issue.is_some();
        let lacks_issuer = needs_issuer && self.issue.is_none();
        self.check_options(before, registry)?;
        if self.decimals > MAX_BOOK_DECIMALS {
            Err(DefinitionError::Decimals(MAX_BOOK_DECIMALS))
        } else if Self::permanent(before) != self.permanent() || gets_issuer {
            Err(DefinitionError::OtherBook)
        } else if let Some(keeper) =
            self.keeper.as_ref().filter(|it| !registry.organisations.contains_key(*it))
        {
            Err(DefinitionError::UnknownKeeper(keeper.clone()))
        } else if lacks_issuer || self.issuer(registry.rules) != self.issue {
            Err(DefinitionError::NoIssuer)
        } else if let Some((assets, found)) = asset_type
            && !found.moves().iter().any(|it| it.book == *name)
        {
            Err(DefinitionError::AssetType(assets.clone()))
        } else {
            Ok(())
        }
    }

    /// Checks `issue` when it is set. It is no invariant, or an issuer could never be removed from
    /// the network.
    pub fn check_policy(&self, registry: &Registry) -> Result<(), PolicyError> {
        self.issue.iter().try_for_each(|policy| {
            policy.check(false).and_then(|()| policy.check_meetable(registry))
        })
    }
}

impl Registry {
    pub(crate) fn has_authority(&self, book: &Name) -> bool {
        self.books.get(book).and_then(|it| it.authority.as_ref()).is_some()
    }

    /// The keeper of the books that a type moves. They all have the same.
    pub fn keeper_of(&self, record_type: &Name) -> Option<&Name> {
        self.books.get(&self.record_types.get(record_type)?.moves().first()?.book)?.keeper.as_ref()
    }
}
