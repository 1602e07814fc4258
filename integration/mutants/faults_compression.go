package main

var compressionModel = net{"TestNoClientSeesCompression"}

// compressionFaults lose a dictionary, or show stored bytes.
var compressionFaults = []fault{
	{
		name: "dropsdictionary", what: "A dictionary is removed while records need it.",
		edits: []edit{{`needed := s.records.dictionaries.users[id] > 0 || `, `needed := `}},
		nets:  []net{compressionModel},
	},
	{
		name: "dropsprepared", what: "A dictionary is removed while a prepared transaction needs it.",
		edits: []edit{{` || s.preparedDictionaries()[id]`, ``}},
		nets:  []net{{"TestADictionaryStaysWhileItIsNeeded"}},
	},
	{
		name: "staledictionary", what: "A write is applied although its dictionary is gone.",
		edits: []edit{{`return id == compressed.ID{} || s.records.dictionaries.find(id) != nil`, `return true`}},
		nets:  []net{compressionModel},
	},
}
